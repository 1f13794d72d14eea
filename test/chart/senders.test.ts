// SPDX-License-Identifier: Apache-2.0
// Whom the chart trusts, and that our own Collectors are among them. test/collector/identity.test.ts runs their configurations.
import { describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { flawOf } from '../../src/cli/discovery/collector-config.ts';
import { TEXTS } from '../../src/cli/manifests/texts.ts';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { textOf } from '../docs/markdown.ts';
import { CHART, helm, NAMESPACE, template } from './helm.ts';

const objectsIn = (text: string): readonly unknown[] =>
  parseAllDocuments(text).map((each): unknown => each.toJS());

const rendered = async (values: string, namespace = NAMESPACE): Promise<readonly unknown[]> => {
  const args = [
    'template',
    'homeostat',
    CHART,
    '-n',
    namespace,
    `--set=crds.enabled=false,${values}`,
  ];
  const { code, stdout, stderr } = await helm(args);
  expect(code, stderr).toBe(0);
  return objectsIn(stdout);
};

const listOf = (objects: readonly unknown[], flag: string): readonly string[] => {
  const operator = objects.find((each) => at(each, 'kind') === 'Deployment');
  const [container] = listAt(operator, 'spec', 'template', 'spec', 'containers');
  const found = listAt(container, 'args').find((each) => String(each).startsWith(`--${flag}=`));
  return String(found).split('=')[1]?.split(',') ?? [];
};

/** The sender that the Collector among these objects is. */
const senderOf = (objects: readonly unknown[]): string => {
  const workload = objects.find((each) =>
    listAt(each, 'spec', 'template', 'spec', 'containers').some(
      (container) => at(container, 'name') === 'collector',
    ),
  );
  const pod = at(workload, 'spec', 'template', 'spec');
  expect(at(pod, 'hostNetwork')).toBeUndefined();
  return `${textAt(workload, 'metadata', 'namespace')}/${textAt(pod, 'serviceAccountName')}`;
};

describe('the trusted senders', () => {
  const example = (name: string) => senderOf(objectsIn(textOf(`examples/collector/${name}.yaml`)));
  const ours = [example('kubeletstats-daemonset'), example('gateway-deployment')];

  it('are by default our Collectors alone, also in the plain manifests', async () => {
    for (const objects of [
      await rendered('otlp.relays={}'),
      objectsIn(textOf('manifests/deployment.yaml')),
    ]) {
      expect(listOf(objects, 'otlp-trusted-senders')).toEqual(ours);
      expect(listOf(objects, 'otlp-relays')).toEqual([]);
    }
  });

  it("follow the release's namespace, as the printed Collector and that of the shards do", async () => {
    const objects = await rendered('shards.names={a}', 'ops');
    const printed = TEXTS['collector']?.({ operator: 'ops' }) ?? '';
    expect(listOf(objects, 'otlp-trusted-senders')).toEqual([
      senderOf(objectsIn(printed)),
      'ops/homeostat-gateway',
      senderOf(objects),
    ]);
    // Deleting the Collector must not delete the operator's namespace.
    expect(objectsIn(printed).map((each) => at(each, 'kind'))).not.toContain('Namespace');
  });

  it('stay trusted beside those of the values', async () => {
    const own = ['otel/gateway', '10.0.0.1', '10.1.0.0/16', 'fd00::1', 'fd00::/8'];
    const objects = await rendered(`otlp.trustedSenders={${own}},otlp.relays={otel/agent}`);
    expect(listOf(objects, 'otlp-trusted-senders')).toEqual([...ours, ...own]);
    expect(listOf(objects, 'otlp-relays')).toEqual(['otel/agent']);
  });

  it('may be looked up outside `watchNamespaces`, and only where they are', async () => {
    const lists = `otlp.trustedSenders={otel/a,shop/a,${NAMESPACE}/a,10.0.0.0/8},otlp.relays={otel/b,old/a,fd00::/8}`;
    const granted = async (values: string) =>
      (await rendered(values))
        .filter((each) => textAt(each, 'metadata', 'name').endsWith('-senders'))
        .map((each) => `${at(each, 'kind')} ${at(each, 'metadata', 'namespace')}`);
    expect(await granted(lists)).toEqual([]);
    expect(await granted(`${lists},watchNamespaces={shop}`)).toEqual([
      'Role otel',
      'Role old',
      'RoleBinding otel',
      'RoleBinding old',
    ]);
  });

  it.each([
    'trustedSenders={otel}',
    'trustedSenders={otel/*}',
    'relays={a/b/c}',
    'relays={::/129}',
  ])('refuse otlp.%s', async (value) => {
    const { code, stderr } = await template(['--set', `otlp.${value}`]);
    expect([code === 0, stderr.includes('schema')]).toEqual([false, true]);
  });
});

describe('a Collector of ours that all pods can reach', () => {
  it.each(['gateway', 'loadbalancing'])('is one that `setup` would trust: %s.yaml', (name) => {
    const text = textOf(`examples/collector/${name}.yaml`);
    expect(flawOf(text)).toBeUndefined();
    expect(flawOf(text.replaceAll('resource/no_identity, ', ''))).toBeDefined();
  });

  it('is so with shards too, for the senders that it does not trust', async () => {
    const objects = await rendered('shards.names={a}');
    const config = parse(objects.map((each) => textAt(each, 'data', 'config.yaml')).join(''));
    for (const signal of ['traces', 'metrics', 'logs']) {
      const [name] = config.connectors[`routing/${signal}-sender`].default_pipelines;
      const { processors } = config.service.pipelines[name];
      const pipelines = {
        [signal]: { receivers: ['otlp'], processors, exporters: ['otlp_grpc/a'] },
      };
      expect(flawOf(JSON.stringify({ ...config, service: { pipelines } }))).toBeUndefined();
    }
  });
});
