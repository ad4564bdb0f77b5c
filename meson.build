project('topicfs', 'c',
    version: '0.9.0',
    meson_version: '>=1.0',
    # C23, by the name that Debian 12's meson and compilers also know.
    default_options: ['c_std=gnu2x', 'warning_level=3', 'buildtype=debugoptimized', 'b_ndebug=false'])

add_project_arguments('-D_GNU_SOURCE', '-DTOPICFS_VERSION="@0@"'.format(meson.project_version()), language: 'c')
add_project_arguments(meson.get_compiler('c').get_supported_arguments(
    '-Wshadow', '-Wconversion', '-Wno-sign-conversion', '-Wstrict-prototypes', '-Wmissing-prototypes',
    '-Wformat=2', '-Wvla', '-Wundef', '-Wwrite-strings', '-Wno-gnu-zero-variadic-macro-arguments',
    '-fstack-protector-strong', '-fno-strict-aliasing'), language: 'c')

# The C library checks the sizes of buffers. That needs the optimiser, and would hide calls from the sanitizers.
# A level in CPPFLAGS or CFLAGS stays.
if (get_option('optimization') != '0' and get_option('b_sanitize') == 'none'
        and not ' '.join(get_option('c_args')).contains('_FORTIFY_SOURCE'))
    add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=3', language: 'c')
endif

# A fused multiplication and addition rounds differently, and a pipe's average must not depend on the processor.
if host_machine.cpu_family() != 'x86_64'
    add_project_arguments('-ffp-contract=off', language: 'c')
endif

# Before every file: calls no one should make become compile errors that say what to use instead.
add_project_arguments('-include', meson.project_source_root() / 'broker/base/banned.h', language: 'c')

# Fuzz targets see which branches an input takes in every room, not only in their own file.
guides_fuzzer = meson.get_compiler('c').get_id() == 'clang' and get_option('b_sanitize').contains('address')
if guides_fuzzer
    add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

root_include = include_directories('.', 'broker')
python = find_program('python3')

isal = dependency('libisal')
zlib = dependency('zlib')
zstd = dependency('libzstd')
lz4 = dependency('liblz4')
snappy = meson.get_compiler('c').find_library('snappy', has_headers: 'snappy-c.h')
uv = dependency('libuv')
# The library named libevent holds a second copy of the core, which libevent_openssl loads anyway.
libevent = dependency('libevent_core', include_type: 'system')
threads = dependency('threads')
openssl = dependency('openssl', version: '>=3.0')
pcre2 = dependency('libpcre2-8')
seccomp = dependency('libseccomp')
rdkafka = dependency('rdkafka', include_type: 'system')
# Tests, simulator and benchmarks are built where cmocka is installed, fuzz targets where the compiler is clang.
cmocka = dependency('cmocka', required: false)
if cmocka.found()
    # cmocka.h wants these four before it, which sorted includes cannot promise.
    # Optimising the tests' own code takes longer than running it.
    cmocka = declare_dependency(dependencies: cmocka, compile_args: ['-include', 'stdarg.h',
        '-include', 'stddef.h', '-include', 'stdint.h', '-include', 'setjmp.h', '-O0', '-U_FORTIFY_SOURCE']
        + (guides_fuzzer ? ['-fno-sanitize=fuzzer-no-link'] : []))
endif

# Each room is a static library that may use only the rooms named in its dependencies; its unit tests
# link just those, so an upward call does not link. With a sanitizer the rooms are also shared libraries, because
# hundreds of tests would each hold a copy of ten times the usual size.
room_type = get_option('b_sanitize') == 'none' ? 'static_library' : 'both_libraries'
rooms = ['base', 'record', 'schema', 'notation', 'table', 'wire', 'log', 'partition', 'config', 'catalog', 'group', 'transaction', 'share', 'secure', 'handle', 'client', 'foreign', 'backup', 'http', 'health', 'page', 'web', 's3', 'login', 'net', 'transport', 'registry', 'mirror', 'aside', 'tools', 'commands']
foreach room : rooms
    if import('fs').exists('broker' / room / 'meson.build')
        subdir('broker' / room)
    endif
endforeach
foreach room : ['replicate', 'fs', 'broker/pipe', 'broker/config/node', 'broker/daemon']
    if import('fs').exists(room / 'meson.build')
        subdir(room)
    endif
endforeach
subdir('examples/iceberg')
if cmocka.found() and import('fs').is_dir('tests')
    subdir('tests')
endif
