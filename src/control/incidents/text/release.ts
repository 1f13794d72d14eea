// SPDX-License-Identifier: Apache-2.0
/** Names a release as its authors know it. */
import type { IncidentStatus } from '../../../api/incident.ts';
import { isRestartField, parseField } from '../../../base/domain/diagnosis/change.ts';
import { checksumOf } from '../../../base/domain/diagnosis/deploy.ts';

const METADATA = /^(?:spec\.template\.)?metadata\.(?:labels|annotations)\.(.+)$/;
const KEYS_SET_BY_EVERY_DEPLOY =
  /^(?:(?:helm\.sh\/)?chart|app\.kubernetes\.io\/version|kubectl\.kubernetes\.io\/(?:restartedAt|last-applied-configuration))$/;

/** Checksums and chart labels change with every deploy, and explain nothing. */
export const isMinorField = (path: string): boolean => {
  const [, key] = METADATA.exec(path) ?? [];
  return key !== undefined && (KEYS_SET_BY_EVERY_DEPLOY.test(key) || checksumOf(key) !== undefined);
};

/** `spec.template.spec.containers[web].env[URL].value` becomes `env.URL`. */
export const shortField = (field: string): string =>
  field
    .replace(/^(?:spec\.template\.)?(?:spec\.|metadata\.)?(?:containers\[[^\]]*\]\.)?/, '')
    .replace(/^env\[([^\]]*)\](?:\.value$)?/, 'env.$1');

/** Leaves out the registry, and the digest of an image that has a tag. */
export const shortImage = (image: string): string =>
  image
    .replace(/^.*\//, '')
    .replace(/(:[^@]+)@.*/, '$1')
    .replace(/([0-9a-f]{12})[0-9a-f]{28,}$/, '$1');

/** The images that a row of `status.changes` has replaced. */
export const replacedImages = ({ fields }: { readonly fields: readonly string[] }) =>
  fields
    .map(parseField)
    .flatMap(({ path, from, to }) =>
      path.endsWith('.image') && from && to ? [{ path, from, to }] : [],
    );

/** A new checksum does not count: it shows that settings have changed. */
const isRestart = (fields: readonly string[]): boolean =>
  fields.length > 0 && fields.every(isRestartField);

/** The diagnosis takes any new revision for a release, also that of `kubectl rollout restart`. */
export const suspectsRestart = ({ diagnosis, changes = [] }: IncidentStatus): boolean => {
  const { cause, doubt } = diagnosis ?? {};
  const own = changes.filter(({ type, name }) => type === 'Template' && name === cause?.name);
  return (
    cause?.kind === 'Rollout' &&
    doubt !== undefined &&
    own.length > 0 &&
    own.every(({ fields }) => isRestart(fields))
  );
};

/** Such as `image web:2.4.0, commit 5d9c7b1`. Without an image, it says what changed. */
export const releaseName = (
  { changes, deploy, source }: IncidentStatus,
  workload: string,
): string => {
  const own = changes?.filter((each) => each.type === 'Template' && each.name === workload) ?? [];
  const { fields = [] } = own.find(({ suspect }) => suspect) ?? own[0] ?? {};
  if (isRestart(fields)) return 'only a restart';
  const parsed = fields.map(parseField);
  const images = new Set(
    parsed.flatMap(({ path, to }) => (path.endsWith('.image') && to ? shortImage(to) : [])),
  );
  const revision = source?.badRevision;
  const commit = /^[0-9a-f]{40,}$/.test(revision ?? '') && `commit ${revision?.slice(0, 7)}`;
  const chart = deploy?.origin?.chart && `chart ${deploy.origin.chart}`;
  return [
    images.size > 0
      ? `image ${[...images].slice(0, 2).join(' and ')}`
      : fields[0] &&
        `a change of ${parsed[0]?.how ? parsed[0].path : fields[0]}${fields.length > 1 ? ' and more' : ''}`,
    commit || chart || (revision && `version ${revision}`),
  ]
    .filter(Boolean)
    .join(', ');
};
