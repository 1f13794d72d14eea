// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a sender can choose its identity through an OpenTelemetry Collector. It follows the resource
 * attributes through each pipeline. A component that is not known here may do anything to them.
 */
import { RE2JS } from '@bufbuild/re2';
import { parse } from 'yaml';
import { z } from 'zod';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';

/** Why the identities that a Collector passes on cannot be believed. */
export type Flaw =
  | 'Unreadable'
  /** What a sender says of itself is not deleted. */
  | 'KeepsClaims'
  /** It is deleted, but the connection does not give a new identity. */
  | 'NotFromConnection'
  /** A pod's own labels or annotations can replace it. */
  | 'FromPodMetadata'
  /** A later processor or connector may change it. */
  | 'MayRewrite';

const IDENTITY = ['k8s.namespace.name', 'k8s.pod.name', 'k8s.pod.uid', 'k8s.node.name'];
/** What `k8s_attributes` looks at if it has no `pod_association`. */
const DEFAULT_ASSOCIATION = ['k8s.pod.ip', 'ip', 'host.name'];

// Types are written without underscores, which newer Collectors have added to them.
/** Receivers that read the node or the API server. No pod can send to them. */
const CLOSED_RECEIVERS = ['kubeletstats', 'hostmetrics', 'k8scluster', 'k8sevents', 'k8sobjects'];
/** Processors that neither set an identity nor lose the connection. */
const PLAIN = [
  'memorylimiter',
  'filter',
  'attributes',
  'probabilisticsampler',
  'span',
  'redaction',
  'metricstransform',
  'cumulativetodelta',
  'deltatocumulative',
];
/** Processors that set no identity, but lose the connection. */
const BUFFERING = ['batch', 'tailsampling', 'groupbytrace', 'interval'];
const PLAIN_CONNECTORS = ['forward', 'routing', 'spanmetrics', 'servicegraph', 'count'];

/** Anybody can write a configuration, and it must not take long to evaluate. */
const MAX = { textLength: 200_000, ids: 100, patternLength: 200 } as const;

const ids = z.array(z.string()).max(MAX.ids);
const components = z.record(z.string(), z.unknown()).nullish();
const pipelineSchema = z.object({ receivers: ids, processors: ids.nullish(), exporters: ids });
const configSchema = z.object({
  receivers: components,
  processors: components,
  exporters: components,
  connectors: components,
  service: z.object({ pipelines: z.record(z.string(), pipelineSchema) }),
});
type Config = z.output<typeof configSchema>;
type Pipeline = z.output<typeof pipelineSchema>;

const typeOf = (id: string): string => id.replace(/\/.*|_/gs, '');
const jsonOf = (value: unknown): string => JSON.stringify(value ?? null);
/** The Collector replaces `${...}` with something that is not known here. */
const mayBeIdentity = (key: unknown): boolean =>
  typeof key !== 'string' || key.includes('$') || IDENTITY.includes(key);

const isOpen = (id: string, settings: unknown): boolean => {
  const type = typeOf(id);
  // A scraped pod sets resource attributes with the metric `target_info`.
  if (type === 'prometheus')
    return /_sd_configs|target_allocator|scrape_config_files/.test(jsonOf(settings));
  // The operator `container` takes the pod from the file's path. Others may take it from the line.
  if (type === 'filelog') return jsonOf(settings).includes('resource');
  if (type !== 'otlp') return !CLOSED_RECEIVERS.includes(type);
  const protocols = Object.values(Object(at(settings, 'protocols')));
  const isLocal = (each: unknown) =>
    /^(localhost|127\.0\.0\.1|\[::1\]):/.test(textAt(each, 'endpoint'));
  return protocols.length === 0 || !protocols.every(isLocal);
};

/** What a processor does to resource attributes, in order. */
type Step =
  | { readonly does: 'delete'; readonly pattern: string }
  | { readonly does: 'set'; readonly key: string }
  | { readonly does: 'associate'; readonly settings: unknown }
  /** `stamp` sets a fixed identity, such as the node's name. */
  | { readonly does: 'rewrite' | 'stamp' | 'buffer' };

const REWRITE: readonly Step[] = [{ does: 'rewrite' }];

const setting = (key: unknown): readonly Step[] =>
  mayBeIdentity(key) ? REWRITE : [{ does: 'set', key: String(key) }];

/** OTLP allows a key twice, and a deletion by `key` removes only the first. So only a pattern counts. */
const actionSteps = (action: unknown): readonly Step[] => {
  const [verb, pattern] = [textAt(action, 'action').toLowerCase(), textAt(action, 'pattern')];
  if (verb === 'delete') return pattern ? [{ does: 'delete', pattern }] : [];
  if (at(action, 'value') !== undefined && mayBeIdentity(at(action, 'key')))
    return [{ does: 'stamp' }];
  return verb === 'extract' ? REWRITE : setting(at(action, 'key'));
};

const DELETION = /^delete_matching_keys\(resource\.attributes, *("(?:[^"\\]|\\.)*")\)$/;
const ASSIGNMENT = /^set\((?:resource\.)?attributes\["([^"\\]*)"/;

/** @param group statements with their `context` and `conditions`, or one statement */
const statementSteps = (group: unknown): readonly Step[] =>
  (typeof group === 'string' ? [group] : listAt(group, 'statements')).flatMap((each) => {
    const statement = String(each).trim();
    const [, pattern] = DELETION.exec(statement) ?? [];
    if (pattern !== undefined)
      return at(group, 'conditions') ? [] : [{ does: 'delete', pattern: JSON.parse(pattern) }];
    if (statement.startsWith('delete_')) return [];
    if (textAt(group, 'context') !== 'resource' && !/resource|\$\{/.test(statement)) return [];
    return setting(ASSIGNMENT.exec(statement)?.[1]);
  });

/** @param signal `traces`, `metrics` or `logs` */
const stepsOf = (id: string, settings: unknown, signal: string): readonly Step[] => {
  const type = typeOf(id);
  if (PLAIN.includes(type)) return [];
  if (BUFFERING.includes(type)) return [{ does: 'buffer' }];
  if (type === 'resourcedetection')
    return /k8s/.test(jsonOf(at(settings, 'detectors'))) ? [{ does: 'stamp' }] : [];
  // Whole sections can come from a variable or another file.
  if (
    [settings, ...Object.values(Object(settings))].some(
      (each) => typeof each === 'string' && each.includes('${'),
    )
  )
    return REWRITE;
  if (type === 'k8sattributes') return [{ does: 'associate', settings }];
  if (type === 'resource') return listAt(settings, 'attributes').flatMap(actionSteps);
  if (type === 'transform')
    return listAt(settings, `${signal.slice(0, -1)}_statements`).flatMap(statementSteps);
  return type === 'groupbyattrs' ? listAt(settings, 'keys').flatMap(setting) : REWRITE;
};

const takesPodMetadata = (settings: unknown): boolean =>
  Boolean(at(settings, 'extract', 'otel_annotations')) ||
  ['labels', 'annotations']
    .flatMap((kind) => listAt(settings, 'extract', kind))
    .some((rule) => mayBeIdentity(textAt(rule, 'tag_name')));

/** The attributes by which `k8s_attributes` looks for the pod. */
const associatedBy = (settings: unknown): readonly string[] => {
  const rules = listAt(settings, 'pod_association');
  if (rules.length === 0) return DEFAULT_ASSOCIATION;
  return rules
    .flatMap((rule) => listAt(rule, 'sources'))
    .flatMap((source) => (textAt(source, 'from') === 'connection' ? [] : textAt(source, 'name')));
};

const namesSender = (settings: unknown): boolean => {
  const [rules, extracted] = [
    listAt(settings, 'pod_association'),
    listAt(settings, 'extract', 'metadata'),
  ];
  const isByConnection = (rule: unknown) =>
    jsonOf(listAt(rule, 'sources').map((each) => textAt(each, 'from'))) === '["connection"]';
  return (
    !at(settings, 'passthrough') &&
    (rules.length === 0 || rules.some(isByConnection)) &&
    (extracted.length === 0 || extracted.includes('k8s.namespace.name'))
  );
};

/** What is known of the resources at one place in a pipeline. */
interface Flow {
  readonly flaw: Flaw | undefined;
  /** The patterns of the attributes that were deleted, and not set again. */
  readonly deleted: readonly RE2JS[];
  /** Some may come from others, not from a closed receiver. */
  readonly hasSenders: boolean;
  readonly hasConnection: boolean;
}

const isDeleted = ({ deleted }: Flow, keys: readonly string[]): boolean =>
  keys.every((key) => deleted.some((pattern) => pattern.test(key)));

const flawAfterAssociation = (flow: Flow, settings: unknown): Flaw | undefined => {
  if (flow.flaw !== undefined && flow.flaw !== 'NotFromConnection') return flow.flaw;
  // It overwrites nothing, so it cannot change what a closed receiver has named.
  if (!flow.hasSenders) return flow.flaw;
  if (!isDeleted(flow, associatedBy(settings))) return 'KeepsClaims';
  if (takesPodMetadata(settings)) return 'FromPodMetadata';
  return flow.hasConnection && namesSender(settings) ? undefined : flow.flaw;
};

const after = (flow: Flow, step: Step): Flow => {
  if (step.does === 'associate')
    return { ...flow, flaw: flawAfterAssociation(flow, step.settings) };
  if (step.does === 'set')
    return { ...flow, deleted: flow.deleted.filter((pattern) => !pattern.test(step.key)) };
  if (step.does === 'buffer') return { ...flow, hasConnection: false };
  if (step.does === 'stamp' && !flow.hasSenders) return flow;
  if (step.does !== 'delete') {
    const flaw = flow.flaw === 'KeepsClaims' ? flow.flaw : 'MayRewrite';
    return { ...flow, flaw, deleted: [], hasSenders: true };
  }
  if (step.pattern.length > MAX.patternLength || step.pattern.includes('${')) return flow;
  const pattern = RE2JS.compile(step.pattern);
  const flaw = IDENTITY.every((key) => pattern.test(key)) ? 'NotFromConnection' : flow.flaw;
  return { ...flow, flaw, deleted: [...flow.deleted, pattern] };
};

/** Without an exporter that names Homeostat, any pipeline may get one. */
const leavingForHomeostat = ({ exporters, service }: Config): readonly string[] => {
  const withAddress = (address: RegExp) =>
    Object.entries(service.pipelines).flatMap(([name, pipeline]) =>
      pipeline.exporters.some((id) => address.test(jsonOf(at(exporters, id)))) ? name : [],
    );
  return withAddress(/"(endpoint|hostname|service)":"[^"]*homeostat/).length === 0
    ? Object.keys(service.pipelines)
    : withAddress(/homeostat|(endpoint|hostname|service)":"[^"]*\$\{/);
};

const flawIn = (config: Config): Flaw | undefined => {
  const pipelines = new Map(Object.entries(config.service.pipelines));
  if (pipelines.size === 0 || pipelines.size > MAX.ids) return 'Unreadable';
  const flaws = new Map<string, Flaw | undefined>();
  const ofReceiver = (id: string): Flaw | undefined => {
    if (!Object.hasOwn(config.connectors ?? {}, id))
      return isOpen(id, at(config.receivers, id)) ? 'KeepsClaims' : undefined;
    if (!PLAIN_CONNECTORS.includes(typeOf(id))) return 'MayRewrite';
    return ofAll(
      [...pipelines].flatMap(([name, each]) => (each.exporters.includes(id) ? name : [])),
    );
  };
  const ofPipeline = (name: string, { receivers, processors }: Pipeline): Flaw | undefined => {
    if (flaws.has(name)) return flaws.get(name);
    // For pipelines that form a circle.
    flaws.set(name, 'Unreadable');
    const flaw = receivers.map(ofReceiver).find(Boolean);
    const hasConnection = !receivers.some((id) => Object.hasOwn(config.connectors ?? {}, id));
    const hasSenders = flaw !== undefined || !hasConnection;
    const steps = (processors ?? []).flatMap((id) =>
      stepsOf(id, at(config.processors, id), typeOf(name)),
    );
    if (steps.length > MAX.ids) return 'Unreadable';
    const end = steps.reduce(after, { flaw, deleted: [], hasSenders, hasConnection });
    return flaws.set(name, end.flaw).get(name);
  };
  const ofAll = (names: readonly string[]): Flaw | undefined =>
    [...pipelines]
      .map(([name, each]) => (names.includes(name) ? ofPipeline(name, each) : undefined))
      .find(Boolean);
  return ofAll(leavingForHomeostat(config));
};

/** @param text a Collector's configuration, in YAML @returns `undefined`: no sender can choose its identity */
export const flawOf = (text: string): Flaw | undefined => {
  if (text.length > MAX.textLength) return 'Unreadable';
  try {
    return flawIn(configSchema.parse(parse(text, { merge: true, logLevel: 'error' })));
  } catch {
    // Bad YAML, another language, or a bad pattern.
    return 'Unreadable';
  }
};
