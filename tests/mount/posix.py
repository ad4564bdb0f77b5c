# SPDX-License-Identifier: Apache-2.0
"""Makes the same calls in the mount and in a local directory, and compares results and errnos.

    posix.py MOUNT LOCAL DEVIATIONS

LOCAL is an empty directory of any file system with POSIX's rules. DEVIATIONS has a line for each check whose answers
differ and are meant to: its name, a tab, the reason. Any other difference is a failure, and so is a deviation that
is none any more.

The crate pjdfstest checks the same rules. It works in directories inside directories whose names begin with a dot,
and the mount has none that a user can make, so it ends before its first check."""
import collections.abc
import fcntl
import functools
import mmap
import os
import pathlib
import socket
import stat
import sys
import time
import typing

from posix_place import (NOBODY, RENAME_EXCHANGE, RENAME_NOREPLACE, Check, Place, check, check_calls, checks, each,
                         elsewhere, grows, opened, outcome, rename_with, wait_for_tick)

# mkdir(2)

def mkdir_named(name: str) -> Check:
    def call(place: Place) -> bool:
        os.mkdir(f"{place.root}/{name}")
        is_there = name in os.listdir(place.root)
        os.rmdir(f"{place.root}/{name}")
        return is_there
    return call


check_calls(
    mkdir_eexist=lambda p: os.mkdir(p.path),
    mkdir_eexist_slash=lambda p: os.mkdir(p.path + "/"),
    mkdir_eexist_file=lambda p: os.mkdir(p.file),
    mkdir_eexist_dot=lambda p: os.mkdir(p.path + "/."),
    mkdir_eexist_dotdot=lambda p: os.mkdir(p.path + "/.."),
    mkdir_enoent=lambda p: os.mkdir(p.root + "/none/sub"),
    mkdir_enotdir=lambda p: os.mkdir(p.file + "/sub"),
    mkdir_enametoolong=lambda p: os.mkdir(f"{p.root}/{'x' * 256}"),
    mkdir_enametoolong_path=lambda p: os.mkdir(p.root + "/." * 2048 + "/sub"),
    mkdir_inside=lambda p: os.mkdir(p.path + "/sub"),
    mkdir_slash=lambda p: (os.mkdir(f"{p.root}/slash/"), os.rmdir(f"{p.root}/slash/")),
    mkdir_name_plain=mkdir_named("Az09._-"),
    mkdir_name_one=mkdir_named("x"),
    mkdir_name_number=mkdir_named("0"),
    mkdir_name_249=mkdir_named("y" * 249),
    mkdir_name_255=mkdir_named("y" * 255),
    mkdir_name_dot=mkdir_named(".hidden"),
    mkdir_name_dots=mkdir_named("..."),
    mkdir_name_space=mkdir_named("two words"),
    mkdir_name_line=mkdir_named("two\nlines"),
    mkdir_name_utf8=mkdir_named("ü"),
    mkdir_name_latin1=mkdir_named("\udcfc"),
    mkdir_name_dash=mkdir_named("-rf"),
)


@check
def mkdir_case(place: Place) -> int:
    """Names that differ in case alone are two."""
    place.make_empty("case")
    place.make_empty("CASE")
    count = sum(name.lower() == "case" for name in os.listdir(place.root))
    os.rmdir(place.root + "/case")
    os.rmdir(place.root + "/CASE")
    return count


@check
def mkdir_mode(place: Place) -> str:
    os.mkdir(place.root + "/private", 0o700)
    mode = os.stat(place.root + "/private").st_mode
    os.rmdir(place.root + "/private")
    return oct(mode)


@check
def mkdir_owner(place: Place) -> bool:
    status = os.stat(place.path)
    return (status.st_uid, status.st_gid) == (os.geteuid(), os.getegid())


@check
def mkdir_times_of_parent(place: Place) -> dict[str, bool]:
    before = os.stat(place.root)
    wait_for_tick()
    place.make_empty("timed")
    after = os.stat(place.root)
    os.rmdir(place.root + "/timed")
    return grows(before, after)


@check
def mkdir_times(place: Place) -> list[bool]:
    before = time.time() - 1
    place.make_empty("timed")
    status = os.stat(place.root + "/timed")
    os.rmdir(place.root + "/timed")
    return [before <= at <= time.time() + 1 for at in (status.st_atime, status.st_mtime, status.st_ctime)]


# rmdir(2)

check_calls(
    rmdir_enoent=lambda p: os.rmdir(p.root + "/none"),
    rmdir_enoent_parent=lambda p: os.rmdir(p.root + "/none/sub"),
    rmdir_enotdir=lambda p: os.rmdir(p.file),
    rmdir_enotdir_parent=lambda p: os.rmdir(p.file + "/sub"),
    rmdir_einval_dot=lambda p: os.rmdir(p.path + "/."),
    rmdir_enotempty_dotdot=lambda p: os.rmdir(p.path + "/.."),
    rmdir_enametoolong=lambda p: os.rmdir(f"{p.root}/{'x' * 256}"),
    rmdir_enotempty=lambda p: os.rmdir(p.make("full")),
)


@check
def rmdir_gone(place: Place) -> list[str]:
    path = place.make_empty("gone")
    os.rmdir(path)
    return each(lambda: os.stat(path), lambda: os.rmdir(path), lambda: os.listdir(path),
                lambda: os.open(path + "/0", 0), lambda: "gone" in os.listdir(place.root))


@check
def rmdir_held(place: Place) -> list[str]:
    """Who has it open: an empty directory in which nothing can be made."""
    path = place.make_empty("held")
    held = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    os.rmdir(path)
    try:
        return each(lambda: stat.S_ISDIR(os.fstat(held).st_mode), lambda: os.listdir(held),
                    lambda: os.stat("0", dir_fd=held), lambda: os.open("1", os.O_CREAT | os.O_WRONLY, dir_fd=held))
    finally:
        os.close(held)


@check
def rmdir_made_again(place: Place) -> bool:
    path = place.make_empty("again")
    held = os.open(path, os.O_RDONLY)
    os.rmdir(path)
    os.mkdir(path)
    is_another = os.fstat(held).st_ino != os.stat(path).st_ino
    os.close(held)
    os.rmdir(path)
    return is_another


@check
def rmdir_times_of_parent(place: Place) -> dict[str, bool]:
    place.make_empty("timed")
    before = os.stat(place.root)
    wait_for_tick()
    os.rmdir(place.root + "/timed")
    return grows(before, os.stat(place.root))


# rename(2)

def rename_over(place: Place) -> list[str]:
    target = place.make_empty("over")
    return each(lambda: os.rename(place.path, target), lambda: os.path.exists(place.path))


check_calls(
    rename_directory=lambda p: os.rename(p.path, p.path + "-new"),
    rename_directory_over_empty=rename_over,
    rename_directory_to_itself=lambda p: os.rename(p.path, p.path),
    rename_directory_into_itself=lambda p: os.rename(p.path, p.path + "/sub"),
    rename_directory_over_file=lambda p: os.rename(p.make("other"), p.file),
    rename_file=lambda p: os.rename(p.file, p.path + "/1"),
    rename_file_to_itself=lambda p: os.rename(p.file, p.file),
    rename_file_over_directory=lambda p: os.rename(p.file, p.make("other")),
    rename_enoent=lambda p: os.rename(p.root + "/none", p.root + "/new"),
    rename_enoent_file=lambda p: os.rename(p.path + "/5", p.path + "/6"),
    rename_enoent_target=lambda p: os.rename(p.path, p.root + "/none/new"),
    rename_enotdir=lambda p: os.rename(p.path, p.file + "/new"),
    rename_enametoolong=lambda p: os.rename(p.path, f"{p.root}/{'x' * 256}"),
    rename_dot=lambda p: os.rename(p.path + "/.", p.root + "/new"),
    rename_exdev=lambda p: os.rename(p.path, "/proc/self/new"),
    rename_noreplace=lambda p: rename_with(p.path, p.make("taken"), RENAME_NOREPLACE),
    rename_exchange_enoent=lambda p: rename_with(p.path, p.root + "/none", RENAME_EXCHANGE),
)

# unlink(2), and files of other kinds

check_calls(
    unlink_file=lambda p: os.unlink(p.file),
    unlink_directory=lambda p: os.unlink(p.path),
    unlink_enoent=lambda p: os.unlink(p.path + "/5"),
    unlink_enoent_name=lambda p: os.unlink(p.path + "/none"),
    unlink_enoent_in_root=lambda p: os.unlink(p.root + "/none"),
    unlink_enotdir=lambda p: os.unlink(p.file + "/sub"),
    unlink_enotdir_slash=lambda p: os.unlink(p.file + "/"),
    unlink_enametoolong=lambda p: os.unlink(f"{p.path}/{'x' * 256}"),
    link_file=lambda p: os.link(p.file, p.path + "/1"),
    link_directory=lambda p: os.link(p.path, p.path + "-link"),
    link_eexist=lambda p: os.link(p.file, p.path),
    link_enoent=lambda p: os.link(p.path + "/5", p.path + "/6"),
    link_exdev=lambda p: os.link("/proc/self/status", p.path + "/1"),
    symlink_in_directory=lambda p: os.symlink("0", p.path + "/1"),
    symlink_in_root=lambda p: os.symlink(p.name, p.path + "-link"),
    symlink_eexist=lambda p: os.symlink("0", p.file),
    symlink_enotdir=lambda p: os.symlink("0", p.file + "/sub"),
    symlink_enametoolong=lambda p: os.symlink("0", f"{p.path}/{'x' * 256}"),
    readlink_einval=lambda p: os.readlink(p.file),
    readlink_einval_directory=lambda p: os.readlink(p.path),
    readlink_enoent=lambda p: os.readlink(p.path + "/none"),
    mkfifo_in_directory=lambda p: os.mkfifo(p.path + "/1"),
    mkfifo_eexist=lambda p: os.mkfifo(p.file),
    mknod_regular=lambda p: os.mknod(p.path + "/1", 0o644 | stat.S_IFREG),
    mknod_eexist=lambda p: os.mknod(p.file, 0o644 | stat.S_IFREG),
)


@check
def bind_socket(place: Place) -> list[str]:
    with socket.socket(socket.AF_UNIX) as local:
        here = os.getcwd()
        os.chdir(place.path)  # A socket's name may have 107 bytes.
        try:
            return each(lambda: local.bind("1"), lambda: local.bind("0"))
        finally:
            os.chdir(here)


@check
def open_through_symlink(place: Place) -> list[str]:
    """A link that lies elsewhere and leads here."""
    link = f"/tmp/topicfs-posix-{os.getpid()}"
    os.symlink(place.file, link)
    try:
        return each(lambda: opened(link, os.O_RDONLY), lambda: opened(link, os.O_RDONLY | os.O_NOFOLLOW),
                    lambda: opened(link, os.O_WRONLY | os.O_CREAT | os.O_EXCL), lambda: os.stat(link).st_size)
    finally:
        os.unlink(link)


# open(2)

def open_new(name: str, flags: int = os.O_CREAT | os.O_WRONLY) -> Check:
    return lambda p: opened(f"{p.path}/{name}", flags, lambda file: os.fstat(file).st_size)


check_calls(
    open_read=lambda p: opened(p.file, os.O_RDONLY),
    open_write=lambda p: opened(p.file, os.O_WRONLY),
    open_create_existing=lambda p: opened(p.file, os.O_RDWR | os.O_CREAT),
    open_eexist=lambda p: opened(p.file, os.O_RDWR | os.O_CREAT | os.O_EXCL),
    open_eexist_of_another=lambda p: elsewhere(p.path, lambda: opened("0", os.O_WRONLY | os.O_CREAT | os.O_EXCL)),
    open_eexist_directory=lambda p: opened(p.path, os.O_WRONLY | os.O_CREAT | os.O_EXCL),
    open_truncate_empty=lambda p: opened(p.file, os.O_WRONLY | os.O_TRUNC),
    open_truncate=lambda p: (p.append(b"line\n"), opened(p.file, os.O_WRONLY | os.O_TRUNC))[1],
    open_enoent=lambda p: opened(p.path + "/5", os.O_RDONLY),
    open_enoent_name=lambda p: opened(p.path + "/none", os.O_WRONLY),
    open_enoent_parent=lambda p: opened(p.root + "/none/0", os.O_WRONLY | os.O_CREAT),
    open_enotdir=lambda p: opened(p.file + "/sub", os.O_RDONLY),
    open_enotdir_slash=lambda p: opened(p.file + "/", os.O_RDONLY),
    open_enotdir_flag=lambda p: opened(p.file, os.O_RDONLY | os.O_DIRECTORY),
    open_eisdir=lambda p: opened(p.path, os.O_WRONLY),
    open_eisdir_read_write=lambda p: opened(p.path, os.O_RDWR),
    open_eisdir_create=lambda p: opened(p.path, os.O_RDONLY | os.O_CREAT),
    open_eisdir_slash=lambda p: opened(p.path + "/1/", os.O_WRONLY | os.O_CREAT),
    open_enametoolong=lambda p: opened(f"{p.path}/{'x' * 256}", os.O_WRONLY | os.O_CREAT),
    open_directory=lambda p: opened(p.path, os.O_RDONLY | os.O_DIRECTORY),
    open_path=lambda p: opened(p.file, os.O_PATH, lambda file: os.fstat(file).st_size),
    open_sync=lambda p: opened(p.file, os.O_WRONLY | os.O_APPEND | os.O_SYNC, lambda file: os.write(file, b"x\n")),
    open_noatime=lambda p: opened(p.file, os.O_RDONLY | os.O_NOATIME),
    open_new_next=open_new("1"),
    open_new_exclusive=open_new("1", os.O_CREAT | os.O_WRONLY | os.O_EXCL),
    open_new_truncated=open_new("1", os.O_CREAT | os.O_WRONLY | os.O_TRUNC),
    open_new_unwritable=lambda p: opened(p.path + "/1", os.O_CREAT | os.O_RDWR, lambda f: os.write(f, b"x\n"), 0),
    open_new_gap=open_new("7"),
    open_new_gap_of_another=lambda p: elsewhere(p.path, lambda: opened("7", os.O_CREAT | os.O_WRONLY)),
    open_new_name=open_new("notes.txt"),
    open_new_in_root=lambda p: opened(p.path + "-file", os.O_CREAT | os.O_WRONLY),
    write_ebadf=lambda p: opened(p.file, os.O_RDONLY, lambda file: os.write(file, b"x\n")),
    read_ebadf=lambda p: opened(p.file, os.O_WRONLY, lambda file: os.read(file, 1)),
    read_eisdir=lambda p: opened(p.path, os.O_RDONLY, lambda file: os.read(file, 1)),
)


@check
def open_new_seen(place: Place) -> list[str]:
    """A new file is in the listing and can be opened at once, empty."""
    os.close(os.open(place.path + "/1", os.O_CREAT | os.O_WRONLY))
    return each(lambda: sorted(os.listdir(place.path), key=lambda name: (len(name), name))[:2],
                lambda: pathlib.Path(place.path + "/1").read_bytes())


# read(2), write(2), lseek(2): a file of three lines

def with_lines(flags: int, use: collections.abc.Callable[[int], typing.Any]) -> Check:
    def call(place: Place) -> typing.Any:
        place.append(b"one\ntwo\nthree\n")
        return opened(place.file, flags, lambda file: (use(file), pathlib.Path(place.file).read_bytes()))
    return call


READ, APPEND = os.O_RDONLY, os.O_RDWR | os.O_APPEND
check_calls(
    read_all=with_lines(READ, lambda f: (os.read(f, 100), os.read(f, 100))),
    read_parts=with_lines(READ, lambda f: [os.read(f, size) for size in (1, 2, 3, 0, 5, 7, 9)]),
    read_at=with_lines(READ, lambda f: [os.pread(f, 3, at) for at in (0, 1, 12, 13, 14, 1000, 1 << 40)]),
    read_at_einval=with_lines(READ, lambda f: os.pread(f, 3, -1)),
    read_many=with_lines(READ, lambda f: [(os.readv(f, parts), parts) for parts in [[bytearray(2), bytearray(9)]]]),
    read_behind=with_lines(READ, lambda f: (os.lseek(f, 99, os.SEEK_SET), os.read(f, 5), os.lseek(f, 0, os.SEEK_CUR))),
    lseek_end=with_lines(READ, lambda f: (os.lseek(f, 0, os.SEEK_END), os.lseek(f, -6, os.SEEK_END), os.read(f, 9))),
    lseek_einval=with_lines(READ, lambda f: each(lambda: os.lseek(f, -1, os.SEEK_SET), lambda: os.lseek(f, 0, 99))),
    lseek_data=with_lines(READ, lambda f: each(*(lambda at=at, how=how: os.lseek(f, at, how)
                                                 for how in (os.SEEK_DATA, os.SEEK_HOLE) for at in (0, 5, 14, 99)))),
    write_append=with_lines(APPEND, lambda f: (os.write(f, b"x\n"), os.lseek(f, 0, os.SEEK_CUR), os.read(f, 9))),
    write_append_after_seek=with_lines(APPEND, lambda f: (os.lseek(f, 2, os.SEEK_SET), os.write(f, b"x\n"))),
    write_append_at=with_lines(APPEND, lambda f: (os.pwrite(f, b"x\n", 3), os.lseek(f, 0, os.SEEK_CUR))),
    write_append_many=with_lines(APPEND, lambda f: os.writev(f, [b"x", b"y\n", b"", b"z\n"])),
    write_nothing=with_lines(APPEND, lambda f: os.write(f, b"")),
    write_at_end=with_lines(os.O_RDWR, lambda f: [os.lseek(f, 0, os.SEEK_END), *(os.write(f, b"x\n") for _ in "ab")]),
    write_at_einval=with_lines(os.O_RDWR, lambda f: os.pwrite(f, b"x\n", -1)),
    write_same=with_lines(os.O_RDWR, lambda f: os.pwrite(f, b"two\n", 4)),
    write_over=with_lines(os.O_RDWR, lambda f: os.pwrite(f, b"TWO\n", 4)),
    write_unended=with_lines(APPEND, lambda f: (os.write(f, b"x"), os.fstat(f).st_size)),
    truncate_same=with_lines(os.O_RDWR, lambda f: os.ftruncate(f, 14)),
    truncate_shorter=with_lines(os.O_RDWR, lambda f: os.ftruncate(f, 4)),
    truncate_longer=with_lines(os.O_RDWR, lambda f: os.ftruncate(f, 20)),
    truncate_einval=with_lines(os.O_RDWR, lambda f: os.ftruncate(f, -1)),
    truncate_einval_read_only=with_lines(READ, lambda f: os.ftruncate(f, 14)),
    truncate_eisdir=lambda p: os.truncate(p.path, 0),
    truncate_enoent=lambda p: os.truncate(p.path + "/5", 0),
    truncate_enotdir=lambda p: os.truncate(p.file + "/sub", 0),
    fallocate_einval=with_lines(os.O_RDWR, lambda f: os.posix_fallocate(f, 0, 0)),
    fallocate_ebadf=with_lines(READ, lambda f: os.posix_fallocate(f, 0, 10)),
    fallocate_within=with_lines(os.O_RDWR, lambda f: os.posix_fallocate(f, 0, 10)),
    fallocate_longer=with_lines(os.O_RDWR, lambda f: os.posix_fallocate(f, 0, 20)),
    fsync_file=with_lines(APPEND, lambda f: (os.fsync(f), os.fdatasync(f))),
    fsync_read_only=with_lines(READ, os.fsync),
    fsync_directory=lambda p: opened(p.path, os.O_RDONLY, os.fsync),
    fsync_root=lambda p: opened(p.root, os.O_RDONLY, os.fsync),
    mmap_private=with_lines(READ, lambda f: mmap.mmap(f, 14, mmap.MAP_PRIVATE, mmap.PROT_READ)[:]),
    mmap_shared=with_lines(READ, lambda f: mmap.mmap(f, 14, mmap.MAP_SHARED, mmap.PROT_READ)[:]),
    sendfile_all=with_lines(READ, lambda f: opened("/dev/null", os.O_WRONLY, lambda to: os.sendfile(to, f, 0, 100))),
)


@check
def write_two(place: Place) -> bytes:
    """Two who append take turns; a copied descriptor shares its position."""
    first = os.open(place.file, os.O_RDWR | os.O_APPEND)
    second = os.open(place.file, os.O_WRONLY | os.O_APPEND)
    copied = os.dup(first)
    for number in range(5):
        os.write(first, b"first %d\n" % number)
        os.write(second, b"second %d\n" % number)
    os.lseek(copied, 0, os.SEEK_SET)
    read = os.read(first, 9) + b"|" + os.read(copied, 99)
    for file in (first, second, copied):
        os.close(file)
    return read


# stat(2) and what sets attributes

def kinds(path: str) -> tuple[str, bool]:
    status = os.lstat(path)
    return stat.filemode(status.st_mode)[0], status.st_nlink > 0


check_calls(
    stat_kinds=lambda p: [kinds(path) for path in (p.root, p.path, p.file)],
    stat_mode=lambda p: [oct(os.stat(path).st_mode) for path in (p.path, p.file)],
    stat_enoent=lambda p: each(lambda: os.stat(p.path + "/5"), lambda: os.stat(p.path + "/none")),
    stat_enotdir=lambda p: each(*(lambda end=end: os.stat(p.file + end) for end in ("/", "/.", "/sub"))),
    stat_enametoolong=lambda p: os.stat(f"{p.root}/{'x' * 256}"),
    stat_dotdot=lambda p: os.path.samestat(os.stat(p.path + "/.."), os.stat(p.root)),
    stat_device=lambda p: os.stat(p.file).st_dev == os.stat(p.root).st_dev,
    access_file=lambda p: [os.access(p.file, how) for how in (os.F_OK, os.R_OK, os.W_OK, os.X_OK)],
    access_directory=lambda p: [os.access(p.path, how) for how in (os.F_OK, os.R_OK, os.W_OK, os.X_OK)],
    statvfs_names=lambda p: (os.statvfs(p.path).f_namemax, os.statvfs(p.file).f_bsize > 0),
    chmod_same=lambda p: os.chmod(p.file, stat.S_IMODE(os.stat(p.file).st_mode)),
    chmod_private=lambda p: (os.chmod(p.file, 0o600), oct(os.stat(p.file).st_mode)),
    chmod_directory=lambda p: (os.chmod(p.path, 0o700), oct(os.stat(p.path).st_mode)),
    chmod_enoent=lambda p: os.chmod(p.path + "/5", 0o644),
    chmod_enotdir=lambda p: os.chmod(p.file + "/sub", 0o644),
    chown_unchanged=lambda p: os.chown(p.file, -1, -1),
    chown_same=lambda p: os.chown(p.file, os.geteuid(), os.getegid()),
    chown_enoent=lambda p: os.chown(p.path + "/5", 0, 0),
    utimens_now=lambda p: (os.utime(p.file), os.stat(p.file).st_mtime <= time.time()),
    utimens_set=lambda p: (os.utime(p.file, (1000, 2000)), os.stat(p.file).st_atime, os.stat(p.file).st_mtime),
    utimens_directory=lambda p: (os.utime(p.path, (1000, 2000)), os.stat(p.path).st_mtime),
    utimens_enoent=lambda p: os.utime(p.path + "/5"),
    utimens_enotdir=lambda p: os.utime(p.file + "/sub"),
)


@check
def stat_written(place: Place) -> list[typing.Any]:
    """Size and times of a file that is written to, by name and by descriptor."""
    before = os.stat(place.file)
    wait_for_tick()
    place.append(b"line\n")
    after = os.stat(place.file)
    return [after.st_size, after.st_ino == before.st_ino, grows(before, after),
            opened(place.file, os.O_RDONLY, lambda file: os.path.samestat(os.fstat(file), after))]


# readdir(3)

def listed_as_stat(directory: str, prefix: str) -> bool:
    """Whether the listing says of its entries what stat(2) says."""
    with os.scandir(directory) as entries:
        return all(entry.inode() == os.lstat(entry.path).st_ino for entry in entries if entry.name.startswith(prefix))


check_calls(
    readdir_inodes_of_directories=lambda p: listed_as_stat(p.root, "posix-"),
    readdir_inodes_of_files=lambda p: listed_as_stat(p.path, "0"),
    readdir_kinds=lambda p: [(entry.name, entry.is_file()) for entry in os.scandir(p.path) if entry.name[0] != "."],
)


@check
def readdir_removing(place: Place) -> int:
    """Each name that is there all the time is listed once, also while others are removed."""
    names = [f"many-{number:03}" for number in range(150)]
    for name in names:
        place.make_empty(name)
    seen = []
    with os.scandir(place.root) as entries:
        for entry in entries:
            if entry.name.startswith("many-"):
                seen.append(entry.name)
                if int(entry.name[5:]) % 2:
                    os.rmdir(entry.path)
    for name in names[::2]:
        os.rmdir(f"{place.root}/{name}")
    return sum(seen.count(name) == 1 for name in names[::2])


check_calls(
    readdir_enotdir=lambda p: os.listdir(p.file),
    readdir_enoent=lambda p: os.listdir(p.root + "/none"),
)

# Locks

@check
def lock_conflicts(place: Place) -> list[str]:
    first, second = os.open(place.file, os.O_RDWR), os.open(place.file, os.O_RDWR)
    try:
        return each(lambda: fcntl.flock(first, fcntl.LOCK_EX),
                    lambda: fcntl.flock(second, fcntl.LOCK_SH | fcntl.LOCK_NB),
                    lambda: fcntl.flock(first, fcntl.LOCK_UN),
                    lambda: fcntl.flock(second, fcntl.LOCK_SH | fcntl.LOCK_NB))
    finally:
        os.close(first)
        os.close(second)


@check
def lock_conflicts_of_processes(place: Place) -> list[int]:
    """A range that another process holds, and one beside it."""
    file = os.open(place.file, os.O_RDWR)
    fcntl.lockf(file, fcntl.LOCK_EX, 10, 0)
    answers = []
    for start in (5, 10):
        child = os.fork()
        if child == 0:
            try:
                fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB, 10, start)
                os._exit(0)
            except OSError as error:
                os._exit(error.errno or 255)
        answers.append(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    os.close(file)
    return answers


# What only root can try: to be another user

checks_of_root: dict[str, Check] = {
    "chown nobody": lambda p: (os.chown(p.file, NOBODY, NOBODY), os.stat(p.file).st_uid),
    "chown nobody_of_another": lambda p: elsewhere(p.path, lambda: os.chown("0", NOBODY, NOBODY)),
    "user reads": lambda p: elsewhere(p.path, lambda: opened("0", os.O_RDONLY), NOBODY),
    "user writes": lambda p: elsewhere(p.path, lambda: opened("0", os.O_WRONLY | os.O_APPEND), NOBODY),
    "user makes": lambda p: elsewhere(p.root, lambda: os.mkdir("of-user"), NOBODY),
    "user removes": lambda p: elsewhere(p.root, lambda: os.rmdir(p.name), NOBODY),
    "user chmods": lambda p: elsewhere(p.path, lambda: os.chmod("0", 0o777), NOBODY),
    "user chowns": lambda p: elsewhere(p.path, lambda: os.chown("0", NOBODY, NOBODY), NOBODY),
    "user sets_times": lambda p: elsewhere(p.path, lambda: os.utime("0", (1000, 2000)), NOBODY),
}


# Consumer groups: directories that users make, too

def in_groups(call: collections.abc.Callable[[str], typing.Any]) -> Check:
    return lambda p: call(p.root + "/.groups")


def group_named(name: str) -> Check:
    def call(groups: str) -> list[str]:
        path = f"{groups}/{name}"
        return each(lambda: os.mkdir(path), lambda: name in os.listdir(groups), lambda: os.mkdir(path),
                    lambda: os.rmdir(path), lambda: os.rmdir(path), lambda: name in os.listdir(groups))
    return in_groups(call)


check_calls(
    group_name_plain=group_named("billing"),
    group_name_long=group_named("g" * 200),
    group_name_255=group_named("g" * 255),
    group_name_256=group_named("g" * 256),
    group_name_space=group_named("two words"),
    group_name_utf8=group_named("ü"),
    group_name_dot=group_named(".hidden"),
    group_enoent=in_groups(lambda groups: os.mkdir(groups + "/none/sub")),
    group_file=in_groups(lambda groups: opened(groups + "/file", os.O_CREAT | os.O_WRONLY)),
    group_rename_enoent=in_groups(lambda groups: os.rename(groups + "/none", groups + "/new")),
)


# Settings: small files that are written anew each time

def setting(name: str, *calls: collections.abc.Callable[[str], typing.Any]) -> Check:
    def call(place: Place) -> list[str]:
        path = f"{place.path}/.config/{name}"
        if place.is_local:
            os.mkdir(place.path + "/.config")
        pathlib.Path(path).write_text("5000\n", encoding="ascii")
        return each(*(lambda use=use: use(path) for use in calls),
                    lambda: pathlib.Path(path).read_text(encoding="ascii"), lambda: os.stat(path).st_size)
    return call


check_calls(
    setting_written=setting("segment.ms"),
    setting_written_again=setting("segment.ms", lambda path: pathlib.Path(path).write_bytes(b"70000\n")),
    setting_in_place=setting("segment.ms", lambda path: opened(path, os.O_RDWR, lambda f: os.write(f, b"6000\n"))),
    setting_truncated=setting("segment.ms", lambda path: os.truncate(path, 0)),
    setting_eexist=setting("segment.ms", lambda path: elsewhere("/", lambda: opened(path, os.O_CREAT | os.O_EXCL))),
    setting_removed=setting("segment.ms", os.unlink),
)


def read_deviations(path: str) -> dict[str, str]:
    with open(path, encoding="utf-8") as lines:
        rows = [line.rstrip("\n").split("\t", 1) for line in lines if line.strip() and not line.startswith("#")]
    return {row[0]: row[1] for row in rows}


def main(mount: str, local: str, deviations_path: str) -> int:
    pathlib.Path("/proc/self/comm").write_text("nginx")  # For other programs sendfile(2) fails.
    os.umask(0o022)
    os.mkdir(local + "/.groups")
    if os.geteuid() == 0:
        checks.update(checks_of_root)
    deviations = read_deviations(deviations_path)
    wrong = [f"{name}: a deviation of no check"
             for name in sorted(deviations.keys() - checks.keys() - checks_of_root.keys())]
    for number, (name, call) in enumerate(checks.items()):
        topic = f"posix-{number}"
        got, expected = (outcome(functools.partial(call, Place(root, topic, root == local))) for root in (mount, local))
        if (got != expected) == (name in deviations):
            print(f"ok - {name}")
        elif got == expected:
            wrong.append(f"{name}: listed as a deviation, and is none: {got}")
        else:
            wrong.append(f"{name}: the mount says {got}, the local file system {expected}")
    for words in wrong:
        print(f"not ok - {words}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:4]))
