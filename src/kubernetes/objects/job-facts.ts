// SPDX-License-Identifier: Apache-2.0
/** Reads a Job: when it ran, and what ties it to a release. Runs of a CronJob belong to none. */

import { isNamedMigration, type SeenJob } from '../../base/domain/diagnosis/migration.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { controllerOf } from './pod-facts.ts';
import { at, countAt, listAt, textAt, textsAt, timeAt } from './raw-json.ts';
import { referencesOf } from './template-references.ts';

/** Labels and annotations that name a Helm release, an Argo CD Application, a Flux object or an ApplySet. */
const RELEASE_KEYS = [
  'meta.helm.sh/release-name',
  'app.kubernetes.io/instance',
  'release',
  'argocd.argoproj.io/tracking-id',
  'argocd.argoproj.io/instance',
  'helm.toolkit.fluxcd.io/name',
  'kustomize.toolkit.fluxcd.io/name',
  'applyset.kubernetes.io/part-of',
];
const APPLICATION_KEYS = ['app', 'app.kubernetes.io/name', 'app.kubernetes.io/part-of'];

/** What a Job and a workload have in common if they are deployed together. */
export interface ReleaseTraits {
  readonly releases: readonly string[];
  readonly applications: readonly string[];
  readonly images: readonly string[];
  /** The Secrets and ConfigMaps that its containers read. */
  readonly configuration: readonly string[];
}

export interface JobEnd {
  /** Infinity while it runs. */
  readonly endMs: UnixMs;
  /** It has failed, or is suspended. */
  readonly isStopped: boolean;
}

export const releaseTraits = (raw: unknown, template: unknown): ReleaseTraits => {
  const metadata = {
    ...textsAt(template, 'metadata', 'labels'),
    ...textsAt(raw, 'metadata', 'labels'),
    ...textsAt(raw, 'metadata', 'annotations'),
  };
  // A tracking id continues with the object's own name after a colon.
  const valuesOf = (keys: readonly string[]) =>
    keys.flatMap((key) => metadata[key]?.split(':')[0] || []);
  return {
    releases: valuesOf(RELEASE_KEYS),
    applications: valuesOf(APPLICATION_KEYS),
    images: ['initContainers', 'containers']
      .flatMap((field) => listAt(template, 'spec', field))
      .map((each) => textAt(each, 'image')),
    configuration: referencesOf({ spec: { ...Object(at(template, 'spec')), imagePullSecrets: [] } })
      .filter(({ kind, key }) => key === undefined && (kind === 'Secret' || kind === 'ConfigMap'))
      .map(({ kind, name }) => `${kind}/${name}`),
  };
};

const latest = (items: readonly unknown[], ...path: readonly string[]): UnixMs =>
  Math.max(0, ...items.map((each) => timeAt(each, ...path) ?? 0));

const lastWriteMs = (raw: unknown): UnixMs =>
  latest(listAt(raw, 'metadata', 'managedFields'), 'time');

export const endOfJob = (raw: unknown): JobEnd => {
  const conditions = (...types: readonly string[]) =>
    listAt(raw, 'status', 'conditions').filter(
      (each) => types.includes(textAt(each, 'type')) && textAt(each, 'status') === 'True',
    );
  const [failed, complete] = [
    conditions('Failed', 'FailureTarget'),
    conditions('Complete', 'SuccessCriteriaMet'),
  ];
  const count = (field: string): number => countAt(raw, 0, 'status', field);
  // The counts are written before the conditions. Between two attempts a Job has no active pod, and still runs.
  const isIdle = count('active') === 0;
  const isComplete =
    complete.length > 0 || (isIdle && count('succeeded') >= countAt(raw, 1, 'spec', 'completions'));
  const hasFailed =
    failed.length > 0 || (isIdle && count('failed') > countAt(raw, 6, 'spec', 'backoffLimit'));
  const isStopped = hasFailed || at(raw, 'spec', 'suspend') === true;
  const endMs =
    timeAt(raw, 'status', 'completionTime') ??
    (latest([...failed, ...complete], 'lastTransitionTime') || lastWriteMs(raw));
  return { endMs: isComplete || isStopped ? endMs : Infinity, isStopped };
};

/** The annotations of a hook of Helm or Argo CD, and that of an ordinary Job of a chart. */
const HOOK_KEYS = ['helm.sh/hook', 'argocd.argoproj.io/hook', 'meta.helm.sh/release-name'];

/** Whether a deploy tool runs a Job with every upgrade. */
export const isHook = (raw: unknown): boolean =>
  HOOK_KEYS.some((key) => textAt(raw, 'metadata', 'annotations', key) !== '');

/** The names, commands and arguments of the containers of a Job. */
export const commandsOf = (raw: unknown): string =>
  ['initContainers', 'containers']
    .flatMap((field) => listAt(raw, 'spec', 'template', 'spec', field))
    .flatMap((each) => [at(each, 'name'), ...listAt(each, 'command'), ...listAt(each, 'args')])
    .join(' ');

const runsMigration = (commands: string): boolean =>
  isNamedMigration(commands) || /(?<!pre-|post-)upgrade|\b(init)?db\b|database|sql/i.test(commands);

const MAX_SEEN = { items: 4, length: 256 } as const;

/** Summarizes a whole Job, or returns the summary that a trimmed one carries. */
export const seenJobOf = (raw: unknown): SeenJob | undefined => {
  if (at(raw, 'spec', 'template') === undefined) return at(raw, 'seen') as SeenJob | undefined;
  if (controllerOf(raw)?.kind === 'CronJob') return undefined;
  const traits = releaseTraits(raw, at(raw, 'spec', 'template'));
  const createdMs = timeAt(raw, 'metadata', 'creationTimestamp') ?? 0;
  const { endMs, isStopped } = endOfJob(raw);
  const few = (texts: readonly string[]) =>
    texts.slice(-MAX_SEEN.items).map((each) => each.slice(0, MAX_SEEN.length));
  return {
    name: textAt(raw, 'metadata', 'name'),
    createdMs,
    ...(endMs < Infinity && { endedMs: Math.max(endMs, createdMs) }),
    images: few(traits.images),
    releases: few(traits.releases),
    applications: few(traits.applications),
    configuration: few(traits.configuration),
    ...(isStopped && { isStopped }),
    ...(isHook(raw) && { isHook: true }),
    ...(runsMigration(commandsOf(raw)) && { runsMigration: true }),
  };
};

/** Whether a container looks like a migration, and not like one that only waits for or checks a migration. */
export const migrates = (container: unknown): boolean =>
  !/wait|check/.test(textAt(container, 'name')) &&
  isNamedMigration(
    JSON.stringify(['name', 'image', 'command', 'args'].map((each) => at(container, each))),
  );
