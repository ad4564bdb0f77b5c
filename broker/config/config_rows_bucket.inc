/* SPDX-License-Identifier: Apache-2.0 */
/* Where the backup lies, and how a node reaches it. No value is a secret. */
NODE_TEXT(STRING, "topicfs.backup.url", NULL, NULL, FIXED, OWN,
          "Turns the backup on: s3://BUCKET/PREFIX, or the absolute path of a directory that "
          "exists. On every node of a cluster, the value must lead to the same bucket or shared "
          "directory."),
NODE_TEXT(BOOLEAN, "topicfs.backup.read.only", "false", BOOLEANS, FIXED, SAME,
          "With true, the node can restore and read from the backup, but never changes the "
          "backup."),
NODE_TEXT(STRING, "topicfs.backup.s3.endpoint", NULL, NULL, FIXED, OWN,
          "The S3 server, as https://HOST[:PORT] or http://HOST[:PORT]. Not set: "
          "AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or Amazon's server for the region."),
NODE_TEXT(STRING, "topicfs.backup.s3.region", NULL, NULL, FIXED, OWN,
          "The bucket's region. Not set: AWS_REGION, AWS_DEFAULT_REGION, or us-east-1 if an "
          "endpoint is set."),
NODE_TEXT(STRING, "topicfs.backup.s3.addressing", "auto", "auto,path,host", FIXED, OWN,
          "Whether the bucket's name goes into the path or the host name. auto: the path if an "
          "endpoint is set or the name has a dot."),
NODE_TEXT(STRING, "topicfs.backup.s3.ca.file", NULL, NULL, FIXED, OWN,
          "PEM file with the authorities of the S3 server's certificate. Not set: AWS_CA_BUNDLE, "
          "or the system's."),
NODE_TEXT(STRING, "topicfs.backup.s3.credentials.file", NULL, NULL, FIXED, OWN,
          "File in the format of ~/.aws/credentials. Read again when it changes. Not set: the "
          "AWS_* variables."),
NODE_TEXT(STRING, "topicfs.backup.s3.profile", NULL, NULL, FIXED, OWN,
          "The section of the credentials file. Not set: AWS_PROFILE, or else the section named "
          "default."),
NODE_TEXT(STRING, "topicfs.backup.s3.sts.endpoint", NULL, NULL, FIXED, OWN,
          "The server that gives the credentials of AWS_ROLE_ARN for the token in "
          "AWS_WEB_IDENTITY_TOKEN_FILE. Not set: AWS_ENDPOINT_URL_STS. Without either, no such "
          "server is asked."),
NODE_TEXT(STRING, "topicfs.backup.s3.container.endpoint", NULL, NULL, FIXED, OWN,
          "The server that gives the credentials of a container's role, at the path in "
          "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI. Not set: AWS_CONTAINER_CREDENTIALS_FULL_URI. "
          "Without either, no such server is asked."),
NODE_TEXT(STRING, "topicfs.backup.s3.imds.endpoint", NULL, NULL, FIXED, OWN,
          "The instance metadata service (IMDSv2) that gives the credentials of the machine's "
          "role. Not set: AWS_EC2_METADATA_SERVICE_ENDPOINT. Without either, the service is not "
          "asked."),
NODE_TEXT(STRING, "topicfs.backup.s3.encryption", "none", "none,sse-s3,sse-kms,sse-c", FIXED,
          WATCHED,
          "The server-side encryption that uploads ask for. none: the bucket's default applies."),
NODE_TEXT(STRING, "topicfs.backup.s3.kms.key.id", NULL, NULL, FIXED, OWN,
          "With sse-kms: the id, alias or ARN of the key. Not set: the account's default key."),
NODE_TEXT(STRING, "topicfs.backup.s3.customer.key.file", NULL, NULL, FIXED, OWN,
          "With sse-c: the file with the key, as 32 bytes or their base64. The backup cannot be "
          "read without it."),
