// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { flawOf } from '../../../src/cli/discovery/collector-config.ts';
import { REMEDY } from '../../../src/cli/setup/senders.ts';
import { textOf } from '../../docs/markdown.ts';

const by = (...names: readonly string[]) => ({
  pod_association: names.map((name) => ({
    sources: [name === 'connection' ? { from: name } : { from: 'resource_attribute', name }],
  })),
});
const action = (fields: object) => ({ attributes: [fields] });
const IDENTITY = ['k8s.namespace.name', 'k8s.pod.name', 'k8s.pod.uid', 'k8s.node.name'];
const DELETION = String.raw`delete_matching_keys(resource.attributes, "^k8s\\.")`;
const [DELETE, NAME] = ['resource/identity', 'k8s_attributes/identity'];
const CHART = by('k8s.pod.ip', 'k8s.pod.uid', 'connection');

const COMPONENTS = {
  receivers: {
    otlp: { protocols: { grpc: { endpoint: '0.0.0.0:4317' } } },
    'otlp/local': { protocols: { grpc: { endpoint: 'localhost:4317' } } },
    'otlp/half': { protocols: { grpc: { endpoint: 'localhost:4317' }, http: null } },
    'prometheus/self': { config: { scrape_configs: [{ static_configs: [] }] } },
    'prometheus/pods': { config: { scrape_configs: [{ kubernetes_sd_configs: [] }] } },
    file_log: { operators: [{ type: 'container' }] },
    'filelog/json': { operators: [{ type: 'json_parser', parse_to: 'resource' }] },
  },
  processors: {
    ...parse(REMEDY.lines.join('\n')),
    'resource/keys': { attributes: IDENTITY.map((key) => ({ key, action: 'delete' })) },
    'resource/pod': action({ action: 'delete', pattern: String.raw`^k8s\.pod\.` }),
    'resource/bad': action({ action: 'delete', pattern: '(' }),
    'resource/slow': action({ action: 'delete', pattern: `${'(.*)*'.repeat(30)}!` }),
    'resource/cluster': action({ action: 'upsert', key: 'k8s.cluster.name', value: 'prod' }),
    'resource/copy': action({ action: 'upsert', key: IDENTITY[0], from_attribute: 'team' }),
    'resource/ip': action({ action: 'insert', key: 'k8s.pod.ip', from_attribute: 'ip' }),
    'k8sattributes/chart': CHART,
    'k8sattributes/preset': { ...CHART, extract: { otel_annotations: true } },
    'k8sattributes/labels': {
      ...CHART,
      extract: { labels: [{ key_regex: '(.*)', tag_name: '$$1' }] },
    },
    'k8sattributes/team': { ...CHART, extract: { labels: [{ key: 'team', tag_name: 'team' }] } },
    'k8sattributes/nameless': { ...CHART, extract: { metadata: ['k8s.pod.name'] } },
    'k8sattributes/host': by('host.name', 'connection'),
    'k8sattributes/uid': by('k8s.pod.uid'),
    'k8sattributes/passthrough': { ...CHART, passthrough: true },
    transform: { trace_statements: [DELETION] },
    'transform/logs': { log_statements: [DELETION] },
    'transform/where': { trace_statements: [`${DELETION} where true`] },
    'transform/if': { trace_statements: [{ conditions: ['false'], statements: [DELETION] }] },
    'transform/name': {
      trace_statements: ['set(span.name, "a")', 'set(resource.attributes["a"], 1)'],
    },
    'transform/merge': {
      trace_statements: [
        { context: 'resource', statements: ['merge_maps(attributes, cache, "upsert")'] },
      ],
    },
    'resource/node': action({ action: 'upsert', key: 'k8s.node.name', value: 'a' }),
    'resource/file': { attributes: `\${file:a.yaml}` },
    resourcedetection: { detectors: ['k8snode'] },
    groupbyattrs: { keys: [IDENTITY[0]] },
  },
  exporters: {
    otlp: { endpoint: 'homeostat.homeostat-system:4317' },
    'otlp/vendor': { endpoint: 'vendor.example:4317' },
    'otlp/variable': { endpoint: `\${env:ENDPOINT}` },
  },
  connectors: { forward: null, span_metrics: null, unknown: null },
};

const pipeline = (receiver: string, processors: readonly string[], exporter = 'otlp') => ({
  receivers: [receiver],
  processors,
  exporters: [exporter],
});
const flawWith = (pipelines: object) =>
  flawOf(stringify({ ...COMPONENTS, service: { pipelines } }, { aliasDuplicateObjects: false }));

it.each([
  [['memory_limiter', DELETE, NAME, 'batch'], undefined],
  [[DELETE, 'k8sattributes/chart'], undefined],
  [[DELETE, 'k8sattributes/team', 'resource/cluster', 'transform/name'], undefined],
  [['k8sattributes/preset', DELETE, NAME], undefined],
  [['transform', NAME], undefined],
  [[], 'KeepsClaims'],
  [[NAME], 'KeepsClaims'],
  [['k8sattributes/preset', 'batch'], 'KeepsClaims'],
  [['resource/keys', NAME], 'KeepsClaims'],
  [['resource/pod', NAME], 'KeepsClaims'],
  [['resource/slow', NAME], 'KeepsClaims'],
  [['transform/logs', NAME], 'KeepsClaims'],
  [['transform/where', NAME], 'KeepsClaims'],
  [['transform/if', NAME], 'KeepsClaims'],
  [[DELETE, 'k8sattributes'], 'KeepsClaims'],
  [[DELETE, 'k8sattributes/host'], 'KeepsClaims'],
  [[DELETE, NAME, 'k8sattributes/host'], 'KeepsClaims'],
  [[DELETE, 'resource/ip', 'k8sattributes/chart'], 'KeepsClaims'],
  [[NAME, DELETE], 'NotFromConnection'],
  [['batch', DELETE, NAME], 'NotFromConnection'],
  [[DELETE, 'k8sattributes/uid'], 'NotFromConnection'],
  [[DELETE, 'k8sattributes/passthrough'], 'NotFromConnection'],
  [[DELETE, 'k8sattributes/nameless'], 'NotFromConnection'],
  [[DELETE, 'k8sattributes/preset'], 'FromPodMetadata'],
  [[DELETE, 'k8sattributes/labels'], 'FromPodMetadata'],
  [[DELETE, NAME, 'resource/copy'], 'MayRewrite'],
  [[DELETE, NAME, 'transform/merge'], 'MayRewrite'],
  [[DELETE, NAME, 'groupbyattrs'], 'MayRewrite'],
  [[DELETE, NAME, 'resource/node'], 'MayRewrite'],
  [[DELETE, NAME, 'resource/file'], 'MayRewrite'],
  [[DELETE, NAME, 'resourcedetection'], 'MayRewrite'],
  [[DELETE, NAME, 'vendor'], 'MayRewrite'],
  [['resource/bad', NAME], 'Unreadable'],
])('finds in the processors %j the flaw %s', (processors, flaw) => {
  expect(flawWith({ traces: pipeline('otlp', processors) })).toBe(flaw);
});

it.each([
  ['kubelet_stats', undefined],
  ['kubeletstats/a', undefined],
  ['otlp/local', undefined],
  ['prometheus/self', undefined],
  ['file_log', undefined],
  ['otlp/half', 'KeepsClaims'],
  ['prometheus/pods', 'KeepsClaims'],
  ['filelog/json', 'KeepsClaims'],
  ['zipkin', 'KeepsClaims'],
])('finds with the receiver %s the flaw %s', (receiver, flaw) => {
  expect(
    flawWith({
      metrics: pipeline(receiver, ['k8sattributes/preset', 'resource/node', 'resourcedetection']),
    }),
  ).toBe(flaw);
});

it.each([
  ['otlp', 'otlp/vendor', undefined],
  ['otlp', 'otlp/variable', 'KeepsClaims'],
  ['otlp/vendor', 'otlp/vendor', 'KeepsClaims'],
])('with a sound pipeline to %s and another to %s finds %s', (sound, other, flaw) => {
  const traces = pipeline('otlp', [DELETE, NAME], sound);
  expect(flawWith({ traces, logs: pipeline('otlp', [], other) })).toBe(flaw);
});

it.each([
  ['span_metrics', [DELETE, NAME], undefined],
  ['forward', [], 'KeepsClaims'],
  ['unknown', [DELETE, NAME], 'MayRewrite'],
])('follows the connector %s back to %j', (connector, processors, flaw) => {
  const traces = pipeline('otlp', processors, connector);
  expect(flawWith({ traces, metrics: pipeline(connector, []) })).toBe(flaw);
});

it('does not understand a circle, or what is no configuration', () => {
  const circle = flawWith({ traces: pipeline('forward', [], 'forward') });
  const texts = ['', '{', 'otelcol.receiver.otlp "a" {}', `service: \${file:a.yaml}`];
  expect(new Set([circle, flawWith({}), ...texts.map(flawOf)])).toEqual(new Set(['Unreadable']));
});

it.each(['gateway', 'kubeletstats'])('finds no flaw in the example %s', (name) => {
  expect(flawOf(textOf(`examples/collector/${name}.yaml`))).toBeUndefined();
});
