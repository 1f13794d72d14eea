// SPDX-License-Identifier: Apache-2.0
/** Reads the files of a backtest: first those in which a mistake is found at once. */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parse } from 'yaml';
import { kinds } from '../../api/kinds.ts';
import { parseObject } from '../../api/parse.ts';
import { API_VERSION } from '../../api/scalars.ts';
import { WATCHED_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import { registered } from '../../control/registered.ts';
import { controllerOf } from '../../kubernetes/objects/pod-facts.ts';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { assumedObjects } from '../../offline/backtest/assumed-objects.ts';
import type { Question } from '../../offline/backtest/backtest.ts';
import { historyOf } from '../../offline/backtest/history.ts';
import { type Life, livesOf } from '../../offline/backtest/lives.ts';
import { withoutOtherClusters } from '../../offline/backtest/other-clusters.ts';
import { recordingOfWatch, surveyRecording } from '../../offline/backtest/recording.ts';
import type { Manifest } from '../../offline/backtest/replay.ts';
import { unpack } from '../../offline/backtest/unpack.ts';
import { EXIT, Failure } from '../exit.ts';
import { declaredMetricsOf } from '../prometheus/declared.ts';
import { trustedIn } from '../prometheus/past.ts';
import type { Asked } from '../subcommand.ts';
import { AS_KUBECTL, readManifests } from '../verify/documents.ts';
import { verifyObjects } from '../verify/verify.ts';

const GET =
  '`kubectl get ns,deploy,rs,sts,ds,controllerrevisions,cj,jobs,pods,svc,ing,pdb -o yaml --show-managed-fields`';
const PLAYED = kinds(registered).filter(({ kind }) => /Policy$|^InvariantSpec$/.test(kind));

/** Before a marker, and where `>>` or `--watch -o json` have put one output behind the other. */
const NEXT_DOCUMENT = /^(?=---(?:\s|$)|\{|apiVersion: v1\r?\nitems:)/m;

const wrong = (message: string): Failure => new Failure(EXIT.usage, message);

/** @param names which files of a folder are meant */
const filesBelow = async (paths: unknown, names: RegExp): Promise<readonly string[]> => {
  const below = async (path: string): Promise<readonly string[]> => {
    const found = await stat(path).catch(() => null);
    if (found === null) throw wrong(`no such file or directory: ${path}`);
    if (found.isFile()) return [path];
    if (!found.isDirectory())
      throw wrong(`${path} is a pipe or a device: write it to a file first`);
    return (await readdir(path, { recursive: true, withFileTypes: true }))
      .filter((each) => !each.isDirectory() && !each.name.startsWith('.') && names.test(each.name))
      .map(({ parentPath, name }) => join(parentPath, name))
      .sort();
  };
  return [...new Set((await Promise.all((paths as string[]).map(below))).flat())];
};

/** YAML that ends early is still YAML. But kubectl sorts its keys: a list ends with its kind, an event with its type. */
const isCutOff = (document: unknown): boolean =>
  (at(document, 'items') ?? at(document, 'object')) !== undefined &&
  (at(document, 'kind') ?? at(document, 'type')) === undefined;

/** Reads the output of `kubectl get`. @throws Failure when it is no YAML or JSON, or not whole */
export const documentsOf = async (file: string): Promise<readonly unknown[]> => {
  let line = 1;
  try {
    return (await text(unpack(file))).split(NEXT_DOCUMENT).map((part) => {
      const document = /^\{\s*"/.test(part) ? JSON.parse(part) : parse(part, AS_KUBECTL);
      if (isCutOff(document))
        throw new RangeError('it is truncated. Export it again, or delete it');
      line += part.split('\n').length - 1;
      return document;
    });
  } catch (error) {
    const [why] = (error as Error).message.split(/:?\n/);
    throw wrong(`${file}: cannot read the document that begins at line ${line}: ${why}`);
  }
};

/** Files for kustomize or `kubectl -n` name no namespace: then it is the one that there is. */
const namespaceOf = (raw: unknown, namespaces: readonly string[], asked: Asked): string => {
  const only = namespaces.length === 1 ? namespaces[0] : undefined;
  const namespace =
    asked.namespace ?? (textAt(raw, 'metadata', 'namespace') || (only ?? 'default'));
  if (namespaces.includes(namespace)) return namespace;
  throw wrong(
    `${textAt(raw, 'kind')} ${textAt(raw, 'metadata', 'name')} is for the namespace ${namespace}, but the objects have workloads in ${namespaces.join(', ')}: use -n to try it in one of those`,
  );
};

/** A policy that only observes is asked what it would do, too. */
export const manifestsOf = async (path: string, namespaces: readonly string[], asked: Asked) => {
  const { objects, faults } = await readManifests([path]);
  const [fault] = [...faults, ...verifyObjects(objects)];
  if (fault !== undefined) throw wrong(`${fault.file}:${fault.line}: ${fault.message}`);
  const manifests = objects.flatMap(({ raw }) =>
    PLAYED.flatMap(({ kind, spec: schema }): readonly Manifest[] => {
      const parsed = parseObject(raw, kind, schema);
      if (parsed.kind !== 'ok') return [];
      const { name, labels = {}, annotations = {} } = parsed.value.metadata;
      const place = kind !== 'ClusterHealingPolicy' && {
        namespace: namespaceOf(raw, namespaces, asked),
      };
      const written = Object(parsed.value.spec);
      const spec = written.mode === 'Observe' ? { ...written, mode: 'DryRun' } : written;
      return [
        { apiVersion: API_VERSION, kind, metadata: { name, labels, annotations, ...place }, spec },
      ];
    }),
  );
  if (manifests.length > 0) return manifests;
  throw wrong(`${path} has no HealingPolicy, ClusterHealingPolicy or InvariantSpec`);
};

/** The namespaces that have workloads. @throws Failure when no pod could be told to belong to one */
const namespacesOf = (lives: readonly Life[], hasTelemetry: boolean): readonly string[] => {
  const objects = lives.map(({ first }) => first.object);
  const has = (kind: string): boolean => objects.some((each) => each.kind === kind);
  const workloads = objects.filter(
    (each) =>
      WATCHED_KINDS.some(({ kind }) => kind === each.kind) ||
      (each.kind === 'Pod' && (controllerOf(each)?.apiVersion ?? 'apps/v1') !== 'apps/v1'),
  );
  if (workloads.length === 0) {
    throw wrong(
      `--objects has no Deployment or other workload exported from a cluster: export them with ${GET}`,
    );
  }
  if (hasTelemetry && (has('Deployment') || has('Rollout')) && !has('ReplicaSet')) {
    throw wrong(
      `--objects has no ReplicaSets, which link pods to Deployments: export them with ${GET}`,
    );
  }
  return [...new Set(workloads.map(({ metadata }) => metadata.namespace ?? ''))];
};

const recordingOf = async (
  files: readonly string[],
  { progress }: Asked,
  lives: readonly Life[],
) => {
  const recording = await surveyRecording(files, progress);
  if (recording.files.length > 0) return withoutOtherClusters(recording, lives);
  const why = recording.notes[0] ?? 'it is empty';
  throw wrong(`--otlp has no output of the Collector's file exporter: ${why}`);
};

const withoutObjects = async (files: readonly string[], asked: Asked) => {
  const recording = await recordingOf(files, asked, []);
  const lives = assumedObjects(recording);
  if (lives.length === 0)
    throw wrong(
      [
        '--objects is required, because no telemetry that counts has k8s.pod.name and k8s.namespace.name',
        ...recording.notes,
      ].join('. '),
    );
  const note =
    'Without --objects, each service is taken to be a Deployment whose pods are Ready while they send telemetry';
  return { lives, recording: { ...recording, notes: [...recording.notes, note] } };
};

const TELEMETRY_FILE = /(?<!\.(ya?ml|md)(\.\w+)?)$/i;

const listedLives = async ({ options, progress }: Asked): Promise<readonly Life[]> => {
  const documents: (readonly unknown[])[] = [];
  for (const file of await filesBelow(
    options['objects'] ?? [],
    /\.(ya?ml|jsonl?)(\.gz|\.zst)?$/i,
  )) {
    progress(`reading ${file}`);
    documents.push(await documentsOf(file));
  }
  return livesOf(documents.flat());
};

/**
 * Returns the namespaces to read from Prometheus: that of `-n`, or else those of the objects or of the policies. Both
 * are checked first, since reading takes long.
 * @throws Failure
 */
export const namespacesToRead = async (asked: Asked): Promise<readonly string[]> => {
  const { policy, objects } = asked.options;
  if (policy === undefined) throw wrong('--policy is required');
  const listed = objects === undefined ? [] : namespacesOf(await listedLives(asked), true);
  // Standard input can be read only once.
  const read = policy === '-' ? null : await readManifests([String(policy)]);
  const [fault] = read === null ? [] : [...read.faults, ...verifyObjects(read.objects)];
  if (fault !== undefined) throw wrong(`${fault.file}:${fault.line}: ${fault.message}`);
  const named = read?.objects.map(({ raw }) => textAt(raw, 'metadata', 'namespace')) ?? [];
  const [found] = [[asked.namespace ?? ''], listed, named]
    .map((names) => [...new Set(names.filter(Boolean))])
    .filter(({ length }) => length > 0);
  if (found !== undefined) return found;
  throw wrong('--prometheus needs to know which namespace to read: use -n, or --objects');
};

/** Reads `--otlp` and `--objects` alone. @throws Failure that says which is wrong, and how */
export const pastOf = async (asked: Asked): Promise<Pick<Question, 'recording' | 'history'>> => {
  const files = await filesBelow(asked.options['otlp'], TELEMETRY_FILE);
  const assumed =
    asked.options['objects'] === undefined ? await withoutObjects(files, asked) : null;
  const lives = assumed?.lives ?? (await listedLives(asked));
  const recording = assumed?.recording ?? (await recordingOf(files, asked, lives));
  return { recording, history: historyOf(lives, recording) };
};

/** @throws Failure that says which is wrong, and how */
export const questionOf = async (
  asked: Asked,
  notes: readonly string[] = [],
): Promise<Question> => {
  const { options, progress } = asked;
  if (options['policy'] === undefined) throw wrong('--policy is required');
  const hasTelemetry = options['otlp'] !== undefined;
  const files = await filesBelow(options['otlp'] ?? [], TELEMETRY_FILE);
  const assumed =
    hasTelemetry && options['objects'] === undefined ? await withoutObjects(files, asked) : null;
  const lives = assumed?.lives ?? (await listedLives(asked));
  const watch = hasTelemetry ? undefined : recordingOfWatch(lives);
  if (watch === null) throw wrong('--otlp is required, unless --objects has the output of a watch');
  const read = (path: unknown) =>
    manifestsOf(String(path), namespacesOf(lives, hasTelemetry), asked);
  const policy = await read(options['policy']);
  const against = options['against'] === undefined ? null : await read(options['against']);
  const recording = watch ?? assumed?.recording ?? (await recordingOf(files, asked, lives));
  return {
    recording: { ...recording, notes: [...notes, ...recording.notes] },
    isFromPrometheus: options['prometheus'] !== undefined,
    trustedNamespaces: trustedIn(options),
    declaredMetrics: await declaredMetricsOf(asked),
    history: historyOf(lives, recording),
    policy,
    against,
    progress,
  };
};
