// SPDX-License-Identifier: Apache-2.0
/**
 * Whether a pod is known to do nothing at its start but run etcd. The pod that replaces an evicted member starts inside
 * the partition. A script that reaches no peer there may restore a snapshot, empty the data or found a new cluster. Pure.
 */
import { posix } from 'node:path';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import {
  commandLineOf,
  hasActiveHook,
  inlineScriptOf,
  isPassive,
  nameOf,
  repositoryOf,
  usesEntrypoint,
} from '../containers.ts';

/** The images of the etcd project, which have no start script, in any registry that mirrors their path. */
const PLAIN_IMAGE = /(^|\/)(coreos|etcd-development|registry\.k8s\.io|k8s\.gcr\.io)\/etcd$/;
/** Where those images have the program. */
const PLAIN_PROGRAM = '/usr/local/bin/etcd';
/** One command with plain words: no variable, substitution, pipe or redirection. */
const DIRECTORY_COMMAND = /^(\/usr)?(\/bin\/)?(mkdir|chmod|chown)( [\w ./:=,+-]*)?$/;

const programOf = (container: unknown): string | undefined => {
  const [first] = commandLineOf(container);
  if (!usesEntrypoint(container)) return first;
  if (!PLAIN_IMAGE.test(repositoryOf(container))) return undefined;
  return first === undefined || first.startsWith('-') ? PLAIN_PROGRAM : first;
};

/** A file on a volume may be a script, whatever it is called. */
const isOnVolume = (container: unknown, program: string): boolean => {
  const path = program === 'etcd' ? PLAIN_PROGRAM : program;
  if (!posix.isAbsolute(path)) return true;
  return listAt(container, 'volumeMounts').some((mount) =>
    posix.normalize(`${path}/`).startsWith(posix.normalize(`${textAt(mount, 'mountPath')}/`)),
  );
};

const runsEtcd = (container: unknown): boolean => {
  const program = programOf(container) ?? '';
  return posix.basename(program) === 'etcd' && !isOnVolume(container, program);
};

/** With such a file, etcd ignores its flags and variables. */
const readsConfigFile = (container: unknown): boolean =>
  commandLineOf(container).some((word) => /^--?config-file(=|$)/.test(word)) ||
  listAt(container, 'env').some((variable) => nameOf(variable) === 'ETCD_CONFIG_FILE');

const onlyPreparesDirectories = (container: unknown): boolean => {
  if (usesEntrypoint(container)) return false;
  const script = inlineScriptOf(container) ?? commandLineOf(container).join(' ');
  return script
    .split(/[\n;]|&&/)
    .map((command) => command.trim())
    .every((command) => command === '' || DIRECTORY_COMMAND.test(command));
};

/** Says what else may run when the pod starts; `undefined`: nothing that can change the data or the membership. */
export const startObstacleOf = (
  containers: readonly unknown[],
  initContainers: readonly unknown[],
): string | undefined => {
  const etcd = containers.find(runsEtcd);
  if (etcd === undefined)
    return 'it is not known to start etcd itself, and a start script may replace its data when it reaches no peer. If it needs no script, set `command` to the etcd program';
  if (hasActiveHook(etcd, 'postStart'))
    return `the \`postStart\` hook of container ${nameOf(etcd)} may change its data or membership`;
  if (readsConfigFile(etcd))
    return 'etcd reads a configuration file, so its data directory and the way it starts are not known';
  const unknown = [
    ...initContainers.filter((each) => !onlyPreparesDirectories(each)),
    ...containers.filter((each) => each !== etcd),
  ].find((each) => !isPassive(each));
  return unknown === undefined
    ? undefined
    : `container ${nameOf(unknown)} may change its data or membership when the pod starts`;
};
