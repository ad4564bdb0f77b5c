-- SPDX-License-Identifier: Apache-2.0
-- Each value of `orders` must arrive in its column. The values of `odd` must only not fail a query, or vanish in silence.
create table orders (id bigint primary key, small smallint, ratio double precision, price numeric(10, 2), wide numeric(60, 4),
    free numeric, cash money, day date, clock3 time(3), clock6 time(6), local3 timestamp(3), local6 timestamp(6),
    zoned timestamptz, changed_price numeric(8, 2), changed_time timestamp(3), changed_count integer, note text);
create type mood as enum ('good', 'bad');
create table odd (id integer primary key, free numeric, wide numeric(60, 4), ratio real, day date,
    clock time, zoned_clock timetz, local6 timestamp, zoned timestamptz, span interval, token uuid, document jsonb, raw bytea,
    bits bit(10), flag boolean, mood mood, place point, address inet, during tsrange, prices numeric(6, 2)[], days date[]);
alter table odd replica identity full;
create table done (id integer primary key);
insert into orders values
    (1, -32768, 0.5, 99.50, 99.5, 99.5, 99.50, '2024-01-05', '00:00:00', '09:00:00.000001', '2024-01-05 10:00:00.123',
     '2024-01-05 10:00:00.123456', '2024-01-05 10:00:00.123456+02', 99.50, '2024-01-05 10:00:00.123', 7, 'Grüße'),
    (16777217, 32767, -1024.25, 1200.00, 123456789012345678901234567890.1234, 1200, 1200.00, '1969-12-31', '23:59:59.999',
     '23:59:59.999999', '1969-12-31 23:59:59.999', '1901-01-01 00:00:00', '1969-12-31 23:59:59+00', 1200.00,
     '2025-06-01 00:00:00', 2147483647, '');
insert into odd values (1, 1.5, 1.5, 1.5, '2024-01-05', '10:00', '10:00+02', '2024-01-05', '2024-01-05', '1 year 2 days',
    '00000000-0000-4000-8000-000000000001', '{"a": [1]}', '\x00ff', b'1000000001', true, 'good', '(1, 2)', '192.0.2.1',
    '[2024-01-01, 2024-02-01)', '{1.50, 1200}', '{2024-01-05}');
-- The snapshot is taken here.
insert into orders values (3, 0, 8, -0.01, -0.0001, -0.000000000001, -0.01, '9999-12-31', '12:00:00.5', '12:00:00',
    '9999-12-31 23:59:59.999', '2300-01-01 00:00:00.000001', '2038-01-19 03:14:08.5-08', -0.01, '1999-12-31 23:59:59.999', -1, '12');
alter table orders alter column changed_price type numeric(14, 4), alter column changed_time type timestamp(6),
    alter column changed_count type bigint;
insert into orders values (4, 1, 3.75, 99999999.99, 1200, 12345678901234.123456, 5, '2000-02-29', '01:02:03.004', '01:02:03.000004',
    '2000-02-29 00:00:00', '2000-02-29 00:00:00', '2000-02-29 00:00:00+00', 1234567890.1234, '2024-03-01 10:00:00.123456',
    9007199254740993, 'last');
insert into odd (id, free, wide, ratio, day, clock, local6, zoned, document) values
    (2, 1e40, 1e50, 'Infinity', 'infinity', '24:00', 'infinity', 'infinity', '[1]'),
    (3, 'NaN', 'NaN', 'NaN', '-infinity', null, '-infinity', '-infinity', 'null'),
    (4, 1 / 3.0, 0, 0, '0044-03-15 BC', null, '20000-01-01', '0044-03-15 BC', '"text"');
insert into odd (id) values (5);
update odd set flag = false where id = 1;
delete from odd where id = 5;
insert into done values (1);
