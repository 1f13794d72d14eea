// SPDX-License-Identifier: Apache-2.0
/** Reads from a pod's spec what its containers run. What is not recognized here may do anything to a database. Pure. */
import { posix } from 'node:path';
import { at, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';

const SHELLS = new Set(['sh', 'ash', 'bash', 'dash']);
const SCRIPT_FLAG = /^-[a-z]*c[a-z]*$/;
/** A single `&`, unlike `&&` and the redirections `2>&1` and `&>`. */
const BACKGROUND_JOB = /(?<![&<>])&(?![&>])/;

/** Their injectors fix these names, while the images differ between distributions. */
const MESH_CONTAINERS = new Set([
  'istio-init',
  'istio-proxy',
  'istio-validation',
  'linkerd-init',
  'linkerd-network-validator',
  'linkerd-proxy',
]);

/** Programs and images that export metrics, forward logs or relay traffic, and change no database. */
const PASSIVE_PROGRAMS = new Set([
  'filebeat',
  'fluent-bit',
  'kube-rbac-proxy',
  'opentelemetry-collector',
  'opentelemetry-collector-contrib',
  'promtail',
  'redis-exporter',
  'redis_exporter',
  'valkey-exporter',
]);

export const nameOf = (container: unknown): string => textAt(container, 'name');

/** Returns `command` followed by `args`. */
export const commandLineOf = (container: unknown): readonly string[] =>
  [...listAt(container, 'command'), ...listAt(container, 'args')].map(String);

export const usesEntrypoint = (container: unknown): boolean =>
  listAt(container, 'command').length === 0;

/** Returns the image without its tag and digest. */
export const repositoryOf = (container: unknown): string =>
  textAt(container, 'image')
    .replace(/@.*/, '')
    .replace(/:[^/:]*$/, '');

/** Returns the script of a container that runs `sh -c SCRIPT`. */
export const inlineScriptOf = (container: unknown): string | undefined => {
  const [program = '', flag = '', script] = commandLineOf(container);
  return SHELLS.has(posix.basename(program)) && SCRIPT_FLAG.test(flag) ? script : undefined;
};

/** The kubelet carries out `sleep` itself, and runs nothing in the pod. */
export const hasActiveHook = (container: unknown, hook: 'postStart' | 'preStop'): boolean =>
  Object.keys(at(container, 'lifecycle', hook) ?? {}).some((kind) => kind !== 'sleep');

const lastProgramIn = (script: string): string | undefined => {
  if (BACKGROUND_JOB.test(script)) return undefined;
  const lines = script.replaceAll('\\\n', ' ').trim();
  const lastCommand = lines.split(/[\n;|]|&&/).at(-1) ?? '';
  const [first, second] = lastCommand.trim().split(/\s+/);
  return first === 'exec' ? second : first;
};

/**
 * Returns the path of the only program that keeps running in a container, or the image if its entrypoint decides.
 * `undefined`: a script or a hook may leave other programs running.
 */
export const lastingProgramOf = (container: unknown): string | undefined => {
  if (hasActiveHook(container, 'postStart')) return undefined;
  const script = inlineScriptOf(container);
  if (script !== undefined) return lastProgramIn(script);
  const [first] = commandLineOf(container);
  const hasOnlyOptions = first === undefined || first.startsWith('-') || first.endsWith('.conf');
  return usesEntrypoint(container) && hasOnlyOptions ? repositoryOf(container) : first;
};

export const isMeshContainer = (name: string): boolean => MESH_CONTAINERS.has(name);

/** Returns whether a container is known to send no command that changes a database. */
export const isPassive = (container: unknown): boolean =>
  isMeshContainer(nameOf(container)) ||
  PASSIVE_PROGRAMS.has(posix.basename(lastingProgramOf(container) ?? ''));
