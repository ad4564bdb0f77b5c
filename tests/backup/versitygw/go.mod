// The S3 server that s3_server.sh installs where it cannot get MinIO.
module versitygw-for-tests

go 1.27.0

require github.com/versity/versitygw v1.12.0
