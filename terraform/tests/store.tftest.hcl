# A cluster that lives keeps the place of its records.

mock_provider "aws" {
  source = "./tests/aws"
}

variables {
  name       = "etcd"
  vpc_id     = "vpc-1"
  subnet_ids = ["subnet-a", "subnet-b", "subnet-c"]
  bucket     = { name = "shared", prefix = "old/" }
}

run "the_first_apply_chooses" {}

run "another_bucket_is_refused" {
  command = plan

  variables {
    bucket = { name = "other", prefix = "old/" }
  }

  expect_failures = [terraform_data.store]
}

run "another_prefix_is_refused" {
  command = plan

  variables {
    bucket = { name = "shared", prefix = "new/" }
  }

  expect_failures = [terraform_data.store]
}

run "a_bucket_of_the_modules_in_its_place_is_refused" {
  command = plan

  variables {
    bucket = null
  }

  expect_failures = [terraform_data.store]
}

run "another_cluster_is_refused" {
  command = plan

  variables {
    config = { cluster = "other" }
  }

  expect_failures = [terraform_data.store]
}

run "another_prefix_by_way_of_the_configuration_is_refused" {
  command = plan

  variables {
    config = { snapshot = { prefix = "new/" } }
  }

  expect_failures = [terraform_data.store]
}

run "another_server_is_refused" {
  command = plan

  variables {
    config = { snapshot = { endpoint = "https://minio.example:9000" } }
  }

  expect_failures = [terraform_data.store]
}

run "another_kind_of_store_is_refused" {
  command = plan

  variables {
    config = { snapshot = { provider = "file" } }
  }

  expect_failures = [terraform_data.store]
}

run "another_directory_is_refused" {
  command = plan

  variables {
    config = { snapshot = { dir = "/mnt/other" } }
  }

  expect_failures = [terraform_data.store]
}

run "another_name_is_refused_with_the_same_records_too" {
  command = plan

  variables {
    name   = "other"
    config = { cluster = "etcd" }
  }

  expect_failures = [terraform_data.store]
}

run "the_same_place_in_other_words_is_no_change" {
  command = plan

  variables {
    config = { cluster = "etcd", snapshot = { interval = "10m", provider = "s3", endpoint = null, prefix = null, bucket = null } }
  }

  assert {
    condition     = alltrue([for line in ["\"bucket\": \"shared\"", "\"prefix\": \"old/\""] : strcontains(output.user_data, line)])
    error_message = "New nodes are told another place."
  }
}
