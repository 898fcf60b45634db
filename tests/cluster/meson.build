# SPDX-License-Identifier: LGPL-2.1-or-later
# These tests have a suite of their own, because they need a PostgreSQL server.
# What takes minutes is left to the suite `long`.
cluster_tests = {'cluster': [], 'cluster-jobs': [], 'cluster-suites': []}
if get_option('b_sanitize') == 'none'
  cluster_tests = {'cluster': [], 'cluster-jobs': ['LeaderTest', 'LateRequestTest'], 'cluster-guarantees': [], 'cluster-docs': []}
endif
foreach name, cases : cluster_tests + {'cluster-inbox': [], 'cluster-joining': [], 'cluster-timed': [], 'cluster-upgrade': []}
  test(name, python,
    args: [files('test-' + name + '.py'), cases],
    env: test_env,
    depends: [headwayd_exe, headway_exe],
    suite: 'cluster',
    protocol: 'tap',
    timeout: 300,
    priority: 1,
  )
endforeach

long_cluster_env = test_env
long_cluster_env.set('HEADWAY_LONG', '1')
foreach name : ['cluster-faults', 'cluster-guarantees', 'cluster-inbox', 'cluster-jobs', 'cluster-suites', 'cluster-setups', 'cluster-upgrade']
  test(name + '-long', python,
    args: files('test-' + name + '.py'),
    env: long_cluster_env,
    depends: [headwayd_exe, headway_exe],
    suite: 'long',
    protocol: 'tap',
    is_parallel: false,
    timeout: 3600,
  )
endforeach
