executable('table_driver', 'table_driver.c', dependencies: table_dep)
