/* SPDX-License-Identifier: Apache-2.0 */
/* Every way an operation can end, in one list; functions return `enum error`. Rule 3 of
 * base/README.md says where the Kafka code and the errno of a row are used.
 *
 * Kafka codes: org.apache.kafka.common.protocol.Errors. errno: what the shell prints for it. */
#ifndef BROKER_BASE_ERROR_H
#define BROKER_BASE_ERROR_H

#include <stdbool.h>
#include <stdint.h>

/* Columns: name, Kafka code, errno, retriable, text. */
#define ERROR_LIST(X)                                                                              \
    X(NONE, 0, 0, 0, "no error")                                                                   \
    X(UNKNOWN_SERVER, -1, EIO, 0, "unexpected error")                                              \
    X(OFFSET_OUT_OF_RANGE, 1, ERANGE, 0, "the offset is not in the log")                           \
    X(CORRUPT_MESSAGE, 2, EBADMSG, 0, "the batch is damaged")                                      \
    X(UNKNOWN_TOPIC_OR_PARTITION, 3, ENOENT, 0, "no such topic or partition")                      \
    X(LEADER_NOT_AVAILABLE, 5, ETIMEDOUT, 1, "the partition has no leader")                        \
    X(NOT_LEADER_OR_FOLLOWER, 6, ETIMEDOUT, 1, "this node does not lead the partition")            \
    X(REQUEST_TIMED_OUT, 7, ETIMEDOUT, 1, "not acknowledged in time")                              \
    X(MESSAGE_TOO_LARGE, 10, EMSGSIZE, 0, "larger than max.message.bytes")                         \
    X(OFFSET_METADATA_TOO_LARGE, 12, EMSGSIZE, 0, "offset metadata too large")                     \
    X(NETWORK, 13, ETIMEDOUT, 1, "the connection to the other node was lost")                      \
    X(COORDINATOR_LOAD_IN_PROGRESS, 14, ETIMEDOUT, 1, "the coordinator is loading")                \
    X(COORDINATOR_NOT_AVAILABLE, 15, ETIMEDOUT, 1, "no coordinator is available")                  \
    X(NOT_COORDINATOR, 16, ETIMEDOUT, 1, "this node does not coordinate the group")                \
    X(INVALID_TOPIC, 17, EINVAL, 0, "not a valid topic name")                                      \
    X(RECORD_LIST_TOO_LARGE, 18, EMSGSIZE, 0, "larger than segment.bytes")                         \
    X(NOT_ENOUGH_REPLICAS, 19, ETIMEDOUT, 1, "fewer in-sync replicas than min.insync.replicas")    \
    X(NOT_ENOUGH_REPLICAS_AFTER_APPEND, 20, ETIMEDOUT, 1, "written, but to too few replicas")      \
    X(INVALID_REQUIRED_ACKS, 21, EINVAL, 0, "acks is not 0, 1 or -1")                              \
    X(ILLEGAL_GENERATION, 22, EINVAL, 0, "not the group's generation")                             \
    X(INCONSISTENT_GROUP_PROTOCOL, 23, EINVAL, 0, "no protocol common to the group")               \
    X(INVALID_GROUP_ID, 24, EINVAL, 0, "not a valid group id")                                     \
    X(UNKNOWN_MEMBER_ID, 25, ENOENT, 0, "not a member of the group")                               \
    X(INVALID_SESSION_TIMEOUT, 26, EINVAL, 0, "session timeout out of bounds")                     \
    X(REBALANCE_IN_PROGRESS, 27, EBUSY, 0, "the group is rebalancing")                             \
    X(TOPIC_AUTHORIZATION_FAILED, 29, EACCES, 0, "not authorized for the topic")                   \
    X(GROUP_AUTHORIZATION_FAILED, 30, EACCES, 0, "not authorized for the group")                   \
    X(CLUSTER_AUTHORIZATION_FAILED, 31, EACCES, 0, "not authorized for the cluster")               \
    X(INVALID_TIMESTAMP, 32, EINVAL, 0, "timestamp out of range")                                  \
    X(UNSUPPORTED_SASL_MECHANISM, 33, EINVAL, 0, "SASL mechanism not enabled")                     \
    X(ILLEGAL_SASL_STATE, 34, EINVAL, 0, "request not allowed in this SASL state")                 \
    X(UNSUPPORTED_VERSION, 35, EINVAL, 0, "version not supported")                                 \
    X(TOPIC_ALREADY_EXISTS, 36, EEXIST, 0, "the topic exists")                                     \
    X(INVALID_PARTITIONS, 37, EINVAL, 0, "invalid number of partitions")                           \
    X(INVALID_REPLICATION_FACTOR, 38, EINVAL, 0, "invalid replication factor")                     \
    X(INVALID_REPLICA_ASSIGNMENT, 39, EINVAL, 0, "invalid replica assignment")                     \
    X(INVALID_CONFIG, 40, EINVAL, 0, "invalid configuration")                                      \
    X(NOT_CONTROLLER, 41, ETIMEDOUT, 1, "this node is not the controller")                         \
    X(INVALID_REQUEST, 42, EINVAL, 0, "invalid request")                                           \
    X(UNSUPPORTED_FOR_MESSAGE_FORMAT, 43, EINVAL, 0, "message format too old")                     \
    X(POLICY_VIOLATION, 44, EPERM, 0, "refused by policy")                                         \
    X(OUT_OF_ORDER_SEQUENCE_NUMBER, 45, EIO, 0, "producer sequence out of order")                  \
    X(DUPLICATE_SEQUENCE_NUMBER, 46, EIO, 0, "duplicate producer sequence")                        \
    X(INVALID_PRODUCER_EPOCH, 47, EIO, 0, "an older producer epoch")                               \
    X(INVALID_TXN_STATE, 48, EIO, 0, "not allowed in this transaction state")                      \
    X(INVALID_PRODUCER_ID_MAPPING, 49, EIO, 0, "producer id is not the transactional id's")        \
    X(INVALID_TRANSACTION_TIMEOUT, 50, EINVAL, 0, "transaction timeout out of bounds")             \
    X(CONCURRENT_TRANSACTIONS, 51, ETIMEDOUT, 1, "another transaction is in progress")             \
    X(TRANSACTION_COORDINATOR_FENCED, 52, EIO, 0, "an older transaction coordinator")              \
    X(TRANSACTIONAL_ID_AUTHORIZATION_FAILED, 53, EACCES, 0, "not authorized for transactional id") \
    X(SECURITY_DISABLED, 54, EOPNOTSUPP, 0, "security is disabled")                                \
    X(OPERATION_NOT_ATTEMPTED, 55, EIO, 0, "not attempted")                                        \
    X(STORAGE, 56, EIO, 0, "a file could not be read or written")                                  \
    X(LOG_DIR_NOT_FOUND, 57, ENOENT, 0, "no such log directory")                                   \
    X(SASL_AUTHENTICATION_FAILED, 58, EACCES, 0, "authentication failed")                          \
    X(UNKNOWN_PRODUCER_ID, 59, EIO, 0, "unknown producer id")                                      \
    X(REASSIGNMENT_IN_PROGRESS, 60, EBUSY, 0, "a reassignment is in progress")                     \
    X(DELEGATION_TOKEN_AUTH_DISABLED, 61, EOPNOTSUPP, 0, "delegation tokens are disabled")         \
    X(DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, 64, EPERM, 0, "no token requests on this connection")  \
    X(INVALID_FETCH_SESSION_EPOCH, 71, EINVAL, 0, "wrong fetch session epoch")                     \
    X(FETCH_SESSION_ID_NOT_FOUND, 70, ENOENT, 0, "no such fetch session")                          \
    X(NON_EMPTY_GROUP, 68, EBUSY, 0, "the group has members")                                      \
    X(GROUP_ID_NOT_FOUND, 69, ENOENT, 0, "no such group")                                          \
    X(LISTENER_NOT_FOUND, 72, ENOENT, 0, "no matching listener")                                   \
    X(TOPIC_DELETION_DISABLED, 73, EPERM, 0, "topic deletion is disabled")                         \
    X(FENCED_LEADER_EPOCH, 74, ETIMEDOUT, 1, "an older leader epoch")                              \
    X(UNKNOWN_LEADER_EPOCH, 75, ETIMEDOUT, 1, "a newer leader epoch")                              \
    X(UNSUPPORTED_COMPRESSION_TYPE, 76, EINVAL, 0, "compression type not supported")               \
    X(STALE_BROKER_EPOCH, 77, EIO, 0, "an older broker epoch")                                     \
    X(OFFSET_NOT_AVAILABLE, 78, ETIMEDOUT, 1, "the offset is not known yet")                       \
    X(MEMBER_ID_REQUIRED, 79, EINVAL, 0, "a member id is required")                                \
    X(PREFERRED_LEADER_NOT_AVAILABLE, 80, ETIMEDOUT, 0, "the preferred leader is not available")   \
    X(GROUP_MAX_SIZE_REACHED, 81, EUSERS, 0, "the group is full")                                  \
    X(FENCED_INSTANCE_ID, 82, EBUSY, 0, "another member has this instance id")                     \
    X(ELIGIBLE_LEADERS_NOT_AVAILABLE, 83, ETIMEDOUT, 0, "no eligible leader")                      \
    X(ELECTION_NOT_NEEDED, 84, EALREADY, 0, "no election is needed")                               \
    X(NO_REASSIGNMENT_IN_PROGRESS, 85, ENOENT, 0, "no reassignment is in progress")                \
    X(GROUP_SUBSCRIBED_TO_TOPIC, 86, EBUSY, 0, "the group is subscribed to the topic")             \
    X(INVALID_RECORD, 87, EINVAL, 0, "the record was refused")                                     \
    X(UNSTABLE_OFFSET_COMMIT, 88, ETIMEDOUT, 1, "offsets of a transaction are pending")            \
    X(THROTTLING_QUOTA_EXCEEDED, 89, EDQUOT, 0, "quota exceeded")                                  \
    X(PRODUCER_FENCED, 90, EIO, 0, "a newer producer fenced this one")                             \
    X(RESOURCE_NOT_FOUND, 91, ENOENT, 0, "no such resource")                                       \
    X(DUPLICATE_RESOURCE, 92, EEXIST, 0, "the resource exists")                                    \
    X(UNACCEPTABLE_CREDENTIAL, 93, EINVAL, 0, "not an acceptable credential")                      \
    X(INCONSISTENT_CLUSTER_ID, 104, EINVAL, 0, "another cluster's id")                             \
    X(UNKNOWN_TOPIC_ID, 100, ENOENT, 0, "no such topic id")                                        \
    X(INCONSISTENT_TOPIC_ID, 103, ENOENT, 0, "the log has another topic id")                       \
    X(FETCH_SESSION_TOPIC_ID_ERROR, 106, EINVAL, 0, "session mixes topic names and ids")           \
    X(BROKER_ID_NOT_REGISTERED, 102, ENOENT, 0, "no such node")                                    \
    X(INELIGIBLE_REPLICA, 107, EINVAL, 0, "a replica is not eligible for the ISR")                 \
    X(NEW_LEADER_ELECTED, 108, EIO, 0, "a new leader was elected")                                 \
    X(OFFSET_MOVED_TO_TIERED_STORAGE, 109, EIO, 0, "the records are only in the bucket")           \
    X(TRANSACTIONAL_ID_NOT_FOUND, 105, ENOENT, 0, "no such transactional id")                      \
    X(INVALID_UPDATE_VERSION, 95, ETIMEDOUT, 0, "the partition has changed meanwhile")             \
    X(FEATURE_UPDATE_FAILED, 96, EINVAL, 0, "the feature update was refused")                      \
    X(DUPLICATE_BROKER_REGISTRATION, 101, EEXIST, 0, "another live node has this id")              \
    X(MISMATCHED_ENDPOINT_TYPE, 114, EINVAL, 0, "endpoint type of another listener")               \
    X(UNSUPPORTED_ENDPOINT_TYPE, 115, EINVAL, 0, "endpoint type not supported")                    \
    X(TRANSACTION_ABORTABLE, 120, EIO, 0, "the transaction can only be aborted")                   \
    X(INVALID_REGULAR_EXPRESSION, 128, EINVAL, 0, "not a regular expression")                      \
    X(REBOOTSTRAP_REQUIRED, 129, EIO, 0, "the client must bootstrap again")                        \
    X(FENCED_MEMBER_EPOCH, 110, EINVAL, 0, "the member's epoch is fenced")                         \
    X(UNRELEASED_INSTANCE_ID, 111, EBUSY, 0, "another member still has this instance id")          \
    X(UNSUPPORTED_ASSIGNOR, 112, EINVAL, 0, "assignor not supported")                              \
    X(STALE_MEMBER_EPOCH, 113, EINVAL, 0, "an older member epoch")                                 \
    X(INVALID_RECORD_STATE, 121, EINVAL, 0, "the member does not hold the record")                 \
    X(SHARE_SESSION_NOT_FOUND, 122, ENOENT, 0, "no such share session")                            \
    X(INVALID_SHARE_SESSION_EPOCH, 123, EINVAL, 0, "wrong share session epoch")                    \
    X(FENCED_STATE_EPOCH, 124, EIO, 0, "an older epoch of the share state")                        \
    X(STREAMS_INVALID_TOPOLOGY, 130, EINVAL, 0, "invalid topology")                                \
    X(STREAMS_INVALID_TOPOLOGY_EPOCH, 131, EINVAL, 0, "invalid topology epoch")                    \
    X(STREAMS_TOPOLOGY_FENCED, 132, EINVAL, 0, "an older topology")                                \
    X(SHARE_SESSION_LIMIT_REACHED, 133, EUSERS, 0, "too many share sessions")                      \
    X(GROUP_DELETION_FAILED, 134, EIO, 0, "the group could not be deleted")                        \
    X(STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED, 135, EIO, 0, "the description was not stored")   \
    X(CONTROLLER_ID_NOT_REGISTERED, 136, ENOENT, 0, "no such controller")                          \
    /* The rows below are ours: a Kafka client sees the nearest code. */                           \
    X(OUT_OF_MEMORY, 56, ENOMEM, 0, "out of memory")                                               \
    X(DISK_FULL, 56, ENOSPC, 0, "no space left on the disk")                                       \
    X(DISK_QUOTA, 56, EDQUOT, 0, "the disk quota is used up")                                      \
    X(NOT_FOUND, 3, ENOENT, 0, "not found")                                                        \
    X(EXISTS, 36, EEXIST, 0, "exists")                                                             \
    X(CLOSING, 6, ESHUTDOWN, 0, "the node is stopping")                                            \
    X(INTERRUPTED, 7, EINTR, 0, "interrupted")                                                     \
    X(NOT_EMPTY, 44, ENOTEMPTY, 0, "not empty")                                                    \
    X(TOO_LARGE, 42, EMSGSIZE, 0, "larger than the limit")                                         \
    X(RECORD_TOO_LARGE, 87, EMSGSIZE, 0, "a record is larger than max.decompressed.message.bytes") \
    X(MALFORMED, 42, EBADMSG, 0, "malformed")                                                      \
    X(NAME_TOO_LONG, 17, ENAMETOOLONG, 0, "the name is too long")                                  \
    X(QUOTA_EXCEEDED, 44, EDQUOT, 0, "a quota is used up")                                         \
    X(TOO_MANY_OPEN_FILES, 56, ENFILE, 0, "too many open files")                                   \
    X(NOT_PERMITTED, 44, EPERM, 0, "not permitted")                                                \
    X(READ_ONLY, 44, EROFS, 0, "mounted read-only")                                                \
    X(MIRRORED, 44, EROFS, 0, "the topic is a mirror, and is read-only until its switch")          \
    X(PENDING, 6, EAGAIN, 1, "the disk has not answered yet")                                      \
    X(STALE, 3, ESTALE, 0, "deleted while open")                                                   \
    X(MEMORY_LIMIT, 44, ENOMEM, 0, "the memory limit leaves no room")                              \
    X(OVERLOADED, 56, EAGAIN, 1, "the node is short of memory for now")                            \
    X(OUT_OF_THREADS, 56, EAGAIN, 0, "the limit of threads is reached")

enum error {
#define ERROR_ROW(name, kafka, errno_value, retriable, text) ERROR_##name,
    ERROR_LIST(ERROR_ROW)
#undef ERROR_ROW
        ERROR_COUNT
};

/* The Kafka error code that answers `error` on the wire. */
int16_t error_to_kafka(enum error error);

/* The error that another node's answer means: the first row with the code, so never one of ours;
 * UNKNOWN_SERVER for a code no row has. */
enum error error_from_kafka(int16_t code);

/* The positive errno that answers `error` on the mount; 0 for ERROR_NONE. */
int error_to_errno(enum error error);

/* One lower-case clause, never NULL. */
const char *error_text(enum error error);

/* The name as Kafka prints it, e.g. "NOT_LEADER_OR_FOLLOWER". */
const char *error_name(enum error error);

/* The same request may succeed later, or at another node: a leader or coordinator moves, loads or
 * cannot be reached. The only such list; handle/ask/request.h retries by it. */
bool error_is_retriable(enum error error);

/* The row for an errno from the disk: a shortage, NOT_FOUND, EXISTS, INTERRUPTED, otherwise
 * STORAGE. */
enum error error_from_errno(int errno_value);

/* The system has run out of something (space, quota, descriptors, memory): no file is damaged, and
 * the same call succeeds once there is more. */
bool error_is_shortage(enum error error);

/* What the operator can do about an error from the disk; one clause, never NULL. */
const char *error_advice(enum error error);

/* Where an operation failed, for a person. Each layer prepends its step:
 * "recover orders/3: open segment 4096: a file could not be read or written".
 * Pass NULL where nobody will print it. */
struct failure {
    enum error code;
    char where[240];
};

/* Records `code` unless the failure already holds one, and prepends the formatted step.
 * Returns `code`, so that a caller can write `return failure_at(...)`. Accepts NULL. */
enum error failure_at(struct failure *failure, enum error code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The same for a first step that says everything itself: the code's own text is left out. */
enum error failure_because(struct failure *failure, enum error code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
