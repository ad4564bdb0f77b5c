-- SPDX-License-Identifier: Apache-2.0
-- Writes final counts by shop and minute exactly once. pipe_windows.py fills in the braces.
SET 'execution.target' = 'local';
SET 'parallelism.default' = '{cores}';
SET 'pipeline.object-reuse' = 'true';
SET 'table.dml-sync' = 'true';
SET 'table.local-time-zone' = 'UTC';
SET 'execution.checkpointing.interval' = '500ms';
SET 'execution.checkpointing.dir' = 'file://{folder}/checkpoints';
CREATE TABLE orders (
  shop STRING, `time` BIGINT, ts AS TO_TIMESTAMP_LTZ(`time`, 3),
  WATERMARK FOR ts AS ts - INTERVAL '30' SECOND
) WITH (
  'connector' = 'kafka', 'topic' = '{source}', 'format' = 'json',
  'properties.bootstrap.servers' = '{brokers}',
  'properties.group.id' = '{target}',
  'properties.isolation.level' = 'read_committed',
  'scan.startup.mode' = 'earliest-offset');
CREATE TABLE per_minute (
  `key` STRING, `start` TIMESTAMP_LTZ(0), `end` TIMESTAMP_LTZ(0), `count` BIGINT
) WITH (
  'connector' = 'kafka', 'topic' = '{target}',
  'properties.bootstrap.servers' = '{brokers}',
  'properties.transaction.timeout.ms' = '900000',
  'sink.delivery-guarantee' = 'exactly-once',
  'sink.transactional-id-prefix' = '{target}',
  'key.format' = 'raw', 'key.fields' = 'key',
  'value.format' = 'json', 'value.json.timestamp-format.standard' = 'ISO-8601');
INSERT INTO per_minute
SELECT shop, window_start, window_end, COUNT(*)
FROM TUMBLE(TABLE orders, DESCRIPTOR(ts), INTERVAL '1' MINUTE)
GROUP BY shop, window_start, window_end;
