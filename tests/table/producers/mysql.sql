-- SPDX-License-Identifier: Apache-2.0
-- Each value of `orders` must arrive in its column. The values of `odd` must only not fail a query, or vanish in silence.
create database shop;
use shop;
set sql_mode = '';
create table orders (id bigint primary key, small tinyint, large int unsigned, ratio double, price decimal(10, 2),
    wide decimal(65, 4), day date, clock6 time(6), local0 datetime, local6 datetime(6), zoned timestamp(6),
    changed_price decimal(8, 2), changed_time datetime(3), changed_count int, note text);
create table odd (id int primary key, huge bigint unsigned, wide decimal(65, 30), day date, clock time, local0 datetime,
    zoned timestamp null, season year, document json, raw blob, bits bit(10), flag boolean, mood enum('good', 'bad'),
    tags set('a', 'b'), place point);
create table done (id int primary key);
insert into orders values
    (1, -128, 4294967295, 0.5, 99.50, 99.5, '2024-01-05', '09:00:00.000001', '2024-01-05 10:00:00', '2024-01-05 10:00:00.123456',
     '2024-01-05 10:00:00.123456', 99.50, '2024-01-05 10:00:00.123', 7, 'Grüße'),
    (16777217, 127, 0, -1024.25, 1200.00, 123456789012345678901234567890.1234, '1969-12-31', '23:59:59.999999',
     '1969-12-31 23:59:59', '1901-01-01 00:00:00', '1970-01-01 00:00:01', 1200.00, '2025-06-01 00:00:00', 2147483647, '');
insert into odd values (1, 1, 1.5, '2024-01-05', '10:00', '2024-01-05', '2024-01-05', 2024, '{"a": [1]}', x'00ff', b'1000000001',
    true, 'good', 'a,b', point(1, 2));
-- The snapshot is taken here.
insert into orders values (3, 0, 5, 8, -0.01, -0.0001, '9999-12-31', '00:00:00', '9999-12-31 23:59:59',
    '2300-01-01 00:00:00.000001', '2038-01-19 03:14:07.5', -0.01, '1999-12-31 23:59:59.999', -1, '12');
alter table orders modify changed_price decimal(14, 4), modify changed_time datetime(6), modify changed_count bigint;
insert into orders values (4, 1, 6, 3.75, 99999999.99, 1200, '2000-02-29', '01:02:03.000004', '2000-02-29 00:00:00',
    '2000-02-29 00:00:00', '2000-02-29 00:00:00', 1234567890.1234, '2024-03-01 10:00:00.123456', 9007199254740993, 'last');
insert into odd (id, huge, wide, day, clock, local0, zoned, document) values
    (2, 18446744073709551615, 1e34, '0000-00-00', '838:59:59', '0000-00-00', '0000-00-00', '[1]'),
    (3, 0, 123456789.5, '1000-01-01', '-838:59:59', '1000-01-01', null, 'null');
insert into odd (id) values (5);
update odd set flag = false where id = 1;
delete from odd where id = 5;
insert into done values (1);
