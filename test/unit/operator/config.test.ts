// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { HomeostatError } from '../../../src/base/errors.ts';
import {
  flagOf,
  readConfig,
  SETTINGS,
  settingsTable,
  variableOf,
} from '../../../src/operator/config.ts';

const problemOf = (argv: readonly string[], environment: Record<string, string> = {}): string => {
  try {
    readConfig(argv, environment);
  } catch (error) {
    if (error instanceof HomeostatError) {
      expect(error.row.exitCode).toBe(2);
      return String(error.details['detail']);
    }
    throw error;
  }
  throw new Error('the configuration was accepted');
};

describe('readConfig', () => {
  it('fills in every default', () => {
    const config = readConfig([], {});
    expect(config.otlpGrpcAddress).toEqual({ host: '0.0.0.0', port: 4317 });
    expect(config.leaseDuration).toBe(15_000);
    expect(config.watchNamespaces).toEqual([]);
    expect(Object.keys(config).sort()).toEqual(Object.keys(SETTINGS).sort());
  });

  it('calls no model by default, and refuses one without a name or with a password in its URL', () => {
    expect(readConfig([], { OPENAI_BASE_URL: 'http://llama/v1' }).modelUrl).toBe('');
    expect(problemOf(['--model-url=http://llama/v1'])).toContain('--model-name');
    expect(problemOf(['--model-url=http://me:hunter2@llama/v1'])).not.toContain('hunter2');
    expect(problemOf(['--model-daily-calls=0'])).toContain('--model-daily-calls');
    expect(problemOf(['--model-timeout=6m'])).toContain('--model-timeout');
  });

  it('takes the variable, and the flag before the variable', () => {
    const environment = { HOMEOSTAT_MAX_MODE: 'DryRun', HOMEOSTAT_OTLP_MAX_BODY: '1Mi' };
    expect(readConfig([], environment).maxMode).toBe('DryRun');
    expect(readConfig(['--max-mode', 'Observe'], environment).maxMode).toBe('Observe');
    expect(readConfig([], environment).otlpMaxBody).toBe(2 ** 20);
  });

  it.each([
    ['an unknown flag', ['--wrong', 'x'], '--wrong'],
    ['a mode that does not exist', ['--max-mode', 'Yolo'], '--max-mode'],
    ['an address without a port', ['--http-address', 'here'], '--http-address'],
    ['a port above 65535', ['--otlp-grpc-address', ':70000'], '--otlp-grpc-address'],
    ['a duration without a unit', ['--lease-duration', '15'], '--lease-duration'],
    ['a renew deadline longer than the lease', ['--renew-deadline', '20s'], '--renew-deadline'],
    ['a retry period as long as the deadline', ['--retry-period', '9s'], '--retry-period'],
    ['a budget below the largest body', ['--otlp-in-flight', '1Mi'], '--otlp-in-flight'],
    [
      'its own receiver as trace endpoint',
      ['--trace-endpoint', 'http://localhost:4317'],
      '--trace-endpoint',
    ],
    ['no connection at all', ['--otlp-connections', '0'], '--otlp-connections'],
    ['a key without a certificate', ['--otlp-tls-key', '/k'], 'set --otlp-tls-cert too'],
    ['a certificate without a key', ['--otlp-tls-cert', '/c'], 'set --otlp-tls-key too'],
    [
      'authorities of clients without TLS',
      ['--otlp-client-ca', '/ca'],
      'set --otlp-tls-cert and --otlp-tls-key too',
    ],
    ['a path that is not absolute', ['--otlp-senders', 'senders.yaml'], '--otlp-senders'],
    [
      'a sender without a namespace',
      ['--otlp-trusted-senders', 'a/b,collector'],
      '"collector" must be',
    ],
    ['every ServiceAccount', ['--otlp-trusted-senders', 'otel/*'], '--otlp-trusted-senders'],
    ['a range that does not exist', ['--otlp-relays', '10.0.0.0/33'], '--otlp-relays'],
    ['namespace queries without TLS', ['--namespace-query-address', ':8443'], 'set all three'],
    ['every origin', ['--otlp-cors-origins', '*'], '--otlp-cors-origins'],
    ['an origin with a path', ['--otlp-cors-origins', 'https://a.com/b'], '--otlp-cors-origins'],
    ['headers of no web page', ['--otlp-cors-headers', 'x-a'], 'no effect without'],
    ['namespaces without commas', ['--watch-namespaces', 'shop pay'], 'comma-separated'],
    ['a trace endpoint that is no URL', ['--trace-endpoint', 'collector'], '--trace-endpoint'],
  ])('refuses %s and shows the row', (_, argv, flag) => {
    expect(problemOf(argv)).toContain(flag);
  });

  it('takes a trace endpoint without a scheme, which the exporter reaches by TLS', () => {
    const { traceEndpoint } = readConfig(['--trace-endpoint', 'collector:4317'], {});
    expect(traceEndpoint).toBe('collector:4317');
  });

  it('reports every wrong row at once', () => {
    const problem = problemOf(['--max-mode', 'x', '--log-level', 'loud']);
    expect(problem).toContain('--max-mode');
    expect(problem).toContain('--log-level');
  });
});

describe('settingsTable', () => {
  it('has a row with flag and variable for every setting', () => {
    const table = settingsTable();
    for (const name of Object.keys(SETTINGS) as (keyof typeof SETTINGS)[]) {
      expect(table).toContain(flagOf(name));
      expect(table).toContain(variableOf(name));
    }
  });
});
