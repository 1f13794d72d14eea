// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the difference between two pod templates could change how their pods behave, or is only a restart. It
 * compares the templates without the fields that have no effect.
 */

import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { difference } from './difference.ts';

/** Variables that are set only to make pods restart: by Stakater Reloader, and by scripts and pipelines. */
const RESTART_STAMPS = [
  // Such as `STAKATER_APP_CONFIG_CONFIGMAP`.
  /^STAKATER_/,
  // The time of a restart or deploy, with any prefix: `RESTARTED_AT`, `APP_DEPLOY_TIME`, `ROLLOUT_DATE`.
  /(^|_)(RESTART|(RE)?DEPLOY|DEPLOYMENT|ROLLOUT)(ED)?_?(AT|TIME|TIMESTAMP|DATE)$/,
  // Such as `FORCE_RESTART` or `FORCEREDEPLOY`.
  /^FORCE_?(RESTART|(RE)?DEPLOY|ROLLOUT)$/,
  // Such as `CONFIG_HASH` or `SECRETS_CHECKSUM`.
  /^(CONFIG|CONFIGMAP|SECRETS?)_(HASH|CHECKSUM)$/,
];

const sortedBy = (items: readonly unknown[], field: string): readonly unknown[] =>
  items.toSorted((a, b) => textAt(a, field).localeCompare(textAt(b, field)));

const effectiveEnv = (container: unknown): readonly unknown[] => {
  const env = listAt(container, 'env').filter(
    (each) => !RESTART_STAMPS.some((stamp) => stamp.test(textAt(each, 'name'))),
  );
  // The order matters only if a value refers to another variable, which must come before it.
  return env.some((each) => textAt(each, 'value').includes('$(')) ? env : sortedBy(env, 'name');
};

const effectiveContainer = (container: unknown): object => ({
  ...(container as object),
  // The tag has no effect if the image has a digest, so `web:v2@sha256:…` becomes `web@sha256:…`.
  image: textAt(container, 'image').replace(/:[^:/@]*@/, '@'),
  env: effectiveEnv(container),
  volumeMounts: sortedBy(listAt(container, 'volumeMounts'), 'mountPath'),
  // `difference` treats `undefined` as absent, so these fields are not compared.
  terminationMessagePath: undefined,
  terminationMessagePolicy: undefined,
});

/** Ignores labels and annotations (all that `kubectl rollout restart` changes) and termination settings. */
const effectiveSpec = (template: unknown): object => ({
  ...(at(template, 'spec') as object),
  containers: listAt(template, 'spec', 'containers').map(effectiveContainer),
  initContainers: listAt(template, 'spec', 'initContainers').map(effectiveContainer),
  volumes: sortedBy(listAt(template, 'spec', 'volumes'), 'name'),
  terminationGracePeriodSeconds: undefined,
});

/** Returns false if pods of both templates would behave alike, so that a rollback is only a restart. */
export const couldBeCause = (present: unknown, previous: unknown): boolean =>
  difference(effectiveSpec(present), effectiveSpec(previous)).length > 0;

const MAX_VOLUMES = 3;

/** Says what to check if pods fail since they were only replaced. */
export const afterRestart = (template: unknown): string => {
  const emptyDirs = listAt(template, 'spec', 'volumes')
    .filter((each) => at(each, 'emptyDir'))
    .map((each) => textAt(each, 'name'))
    .slice(0, MAX_VOLUMES);
  const startupInput =
    'what they read at startup, such as a ConfigMap, a Secret or an image tag that has moved';
  if (emptyDirs.length === 0) return `check ${startupInput}`;
  return `check whether they need the files of emptyDir ${emptyDirs.join(', ')}, which were deleted with the previous pods, and ${startupInput}`;
};
