// SPDX-License-Identifier: Apache-2.0
// The chart with shards, without a cluster. test/cluster/shards runs what it renders.
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { claimsName, installationName, SHARD_LABEL } from '../../src/base/domain/cluster/shards.ts';
import { at, listAt, textAt, textsAt } from '../../src/kubernetes/objects/raw-json.ts';
import { readConfig } from '../../src/operator/config.ts';
import { template } from './helm.ts';

const SHARDS = ['--set-json', 'shards.names=["a","7"]', '--set', 'crds.enabled=false'];

describe('the chart with shards', () => {
  it('gives each shard its own pods, Lease and Service, with flags that the operator accepts', async () => {
    const alerts = ['--set', 'metrics.prometheusRule.enabled=true'];
    const { code, stdout, stderr } = await template([...SHARDS, ...alerts]);
    expect(code, stderr).toBe(0);
    const objects = parseAllDocuments(stdout).map((each): unknown => each.toJSON());
    const named = (kind: string, name: string): unknown =>
      objects.find((each) => at(each, 'kind') === kind && at(each, 'metadata', 'name') === name);
    const configOf = (workload: unknown) => {
      const [container] = listAt(workload, 'spec', 'template', 'spec', 'containers');
      const args = listAt(container, 'args').map(String);
      return readConfig(args.slice(args.indexOf('--finish') + 1), {});
    };
    const granted = listAt(named('Role', 'homeostat'), 'rules').flatMap((rule) =>
      listAt(rule, 'resourceNames'),
    );
    for (const shard of ['a', '7']) {
      const name = `homeostat-shard-${shard}`;
      const deployment = named('Deployment', name);
      expect(configOf(deployment)).toMatchObject({ shard, shards: ['a', '7'], leaseName: name });
      const selector = textsAt(deployment, 'spec', 'selector', 'matchLabels');
      expect(selector[SHARD_LABEL]).toBe(shard);
      expect(at(named('Service', name), 'spec', 'selector')).toEqual(selector);
      expect(named('Lease', name)).toBeDefined();
      expect(granted).toContain(name);
      const claims = claimsName(installationName(name, shard));
      expect([named('ConfigMap', claims) !== undefined, granted.includes(claims)]).toEqual([
        true,
        true,
      ]);
    }
    expect(named('Deployment', 'homeostat')).toBeUndefined();
    expect(configOf(named('Job', 'homeostat-finish')).shards).toEqual(['a', '7']);
    expect(at(named('Service', 'homeostat'), 'spec', 'selector')).toEqual(
      at(named('DaemonSet', 'homeostat-collector'), 'spec', 'selector', 'matchLabels'),
    );
    const [group] = listAt(named('PrometheusRule', 'homeostat'), 'spec', 'groups');
    const watched = listAt(group, 'rules').filter(
      (rule) => at(rule, 'alert') === 'HomeostatShardNoLeader',
    );
    expect(watched.map((rule) => textAt(rule, 'labels', 'shard'))).toEqual(['a', '7']);
    const tested = JSON.stringify(named('Pod', 'homeostat-test-otlp')).match(/(?<=http:..)[\w-]+/g);
    expect(tested).toEqual(['homeostat-shard-a', 'homeostat-shard-7', 'homeostat']);
  });

  it('takes numbers as names, which `--set` makes of digits', async () => {
    const common = ['--set', 'crds.enabled=false,metrics.prometheusRule.enabled=true'];
    const [numbers, texts] = await Promise.all(
      ['--set', '--set-string'].map((flag) => template([...common, flag, 'shards.names={0,1}'])),
    );
    expect(numbers).toMatchObject({ code: 0, stdout: texts?.stdout });
  });

  it('is turned off by `--set shards.names={}`, which is a list of one empty name', async () => {
    const { code, stdout } = await template(['--set', 'crds.enabled=false,shards.names={}']);
    expect([code, stdout.includes('shard')]).toEqual([0, false]);
  });

  it.each(['["a","a-metrics"]', '[1,"1"]'])('refuses %s, whose Services collide', async (names) => {
    const { code, stderr } = await template(['--set-json', `shards.names=${names}`]);
    expect([code === 0, stderr.includes('two Services')]).toEqual([false, true]);
  });

  it.each(['watchNamespaces={shop}', 'otlp.auth.existingSecret=senders'])(
    'refuses %s, which would not be enforced',
    async (setting) => {
      const { code, stderr } = await template([...SHARDS, '--set', setting]);
      expect([code === 0, stderr.includes('shards.')]).toEqual([false, true]);
    },
  );
});
