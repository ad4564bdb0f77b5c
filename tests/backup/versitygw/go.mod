// The S3 server that s3_server.sh installs where it cannot get MinIO.
module versitygw-for-tests

go 1.24

require github.com/versity/versitygw v1.2.0
