// SPDX-License-Identifier: Apache-2.0
/**
 * Finds out what `helm rollback` would do to the cluster. Helm's own `--dry-run` builds no object, so each goes through
 * a server-side dry run here.
 */

import { ApiError } from '../../kubernetes/client/api-error.ts';
import { groupPath, objectPath, type ResourceType } from '../../kubernetes/client/resource.ts';
import { type Part, partsOf } from '../../kubernetes/objects/parts.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';
import { parseManifest } from '../verify/documents.ts';
import type { StoredRelease } from './helm.ts';

export interface ReleaseObject {
  readonly type: ResourceType;
  /** Empty for a cluster-wide object. */
  readonly namespace: string;
  readonly name: string;
  readonly manifest: object;
}

export interface Previewed extends ReleaseObject {
  readonly effect: 'none' | 'create' | 'change' | 'delete' | 'hook';
  /** Helm gets no permission for it, so only its manifests were compared. */
  readonly isOutOfBounds: boolean;
  /** The object as it is now, and as the dry run has left it. */
  readonly live?: unknown;
  readonly after?: unknown;
  /** Its manifest in the revision that is undone. */
  readonly current?: object | undefined;
  readonly differences?: readonly Part[];
  /** The field managers whose values would be overwritten. */
  readonly conflicts?: readonly string[];
}

interface Context {
  readonly cluster: Cluster;
  readonly release: string;
  readonly isServerSide: boolean;
  readonly mayWrite: (object: ReleaseObject) => boolean;
}

/** Most charts put their version on every object. It has no effect, so it may stay on one that is not written. */
const VERSION_LABEL = /^metadata\.labels\.((helm\.sh\/)?chart|app\.kubernetes\.io\/version)$/;

const BOOKKEEPING = /^(status|metadata\.(managedFields|resourceVersion|generation))($|[.[])/;

/** In a manifest, `null` is the same as a missing field. */
export const differencesOf = (now: unknown, after: unknown): readonly Part[] =>
  partsOf('', now, after).filter(
    ({ path, changed, healthy }) =>
      !BOOKKEEPING.test(path) && (changed ?? healthy ?? null) !== null,
  );

export const objectText = ({ type, name }: ReleaseObject): string => `${type.kind} ${name}`;
export const isSecret = ({ type }: ReleaseObject): boolean =>
  type.group === '' && type.kind === 'Secret';

const keyOf = ({ type, namespace, name }: ReleaseObject): string =>
  [type.group, type.kind, namespace, name].join('/');

const failed = (why: string): Failure =>
  new Failure(EXIT.finding, `nothing was approved, because the preview has failed: ${why}`);

const manifestsIn = (text: string): readonly unknown[] => {
  // Many charts repeat a label, and Helm takes the last.
  const { objects, faults } = parseManifest('', text, { uniqueKeys: false });
  // The message of a fault may quote a Secret.
  if (faults[0]) throw failed(`line ${faults[0].line} of a stored manifest is not valid YAML`);
  return objects.map(({ raw }) => raw);
};

/** Returns a function that looks up the resource of a manifest, with one request for each API version. */
const locator = (cluster: Cluster) => {
  const served = new Map<string, Promise<unknown>>();
  return async (manifest: unknown): Promise<ReleaseObject> => {
    const [apiVersion, kind] = [textAt(manifest, 'apiVersion'), textAt(manifest, 'kind')];
    const [, group = '', version] = /^(?:([a-z\d][a-z\d.-]*)\/)?(\w+)$/.exec(apiVersion) ?? [];
    if (version === undefined) throw failed(`a ${kind} has no valid apiVersion`);
    const list = await served.getOrInsertComputed(apiVersion, () =>
      cluster.request({ method: 'GET', path: groupPath(group, version) }).catch((error) => {
        throw failed(`${apiVersion}: ${(error as Error).message}`);
      }),
    );
    const found = listAt(list, 'resources').find(
      (each) => at(each, 'kind') === kind && !textAt(each, 'name').includes('/'),
    );
    if (found === undefined) throw failed(`the cluster has no ${kind} in ${apiVersion}`);
    const namespaced = at(found, 'namespaced') === true;
    return {
      type: { group, version, kind, resource: textAt(found, 'name'), namespaced },
      namespace: namespaced ? textAt(manifest, 'metadata', 'namespace') || cluster.namespace : '',
      name: textAt(manifest, 'metadata', 'name'),
      manifest: Object(manifest),
    };
  };
};

/** Applies an object as Helm does, with its label and annotations, but only as a dry run. */
const dryRun = ({ cluster, release }: Context, object: ReleaseObject, isForced: boolean) => {
  const metadata = Object(at(object.manifest, 'metadata'));
  const labels = { ...metadata.labels, 'app.kubernetes.io/managed-by': 'Helm' };
  const annotations = {
    ...metadata.annotations,
    'meta.helm.sh/release-name': release,
    'meta.helm.sh/release-namespace': cluster.namespace,
  };
  return cluster.request({
    method: 'PATCH',
    path: objectPath(object.type, object),
    query: { dryRun: 'All', fieldManager: 'helm', force: String(isForced) },
    contentType: 'application/apply-patch+yaml',
    body: { ...object.manifest, metadata: { ...metadata, labels, annotations } },
  });
};

const applied = async (context: Context, object: ReleaseObject) => {
  try {
    return { after: await dryRun(context, object, false), conflicts: [] };
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 409) throw error;
    const managers = error.causes.map(({ message }) => /"(.*?)"/.exec(message)?.[1] ?? 'unknown');
    return { after: await dryRun(context, object, true), conflicts: [...new Set(managers)] };
  }
};

const restored = async (
  context: Context,
  object: ReleaseObject,
  current: ReleaseObject | undefined,
): Promise<Previewed> => {
  const edited = differencesOf(current?.manifest, object.manifest);
  if (!context.mayWrite(object)) {
    const isSame = edited.every(({ path }) => VERSION_LABEL.test(path));
    return { ...object, isOutOfBounds: true, effect: isSame ? 'none' : 'change' };
  }
  const live = await context.cluster.get(object.type, object);
  const { after, conflicts } = await applied(context, object);
  const known = { ...object, isOutOfBounds: false, live, after, current: current?.manifest };
  if (live === null) return { ...known, effect: 'create' };
  // A dry run removes only fields that were applied on the server side.
  const removed = context.isServerSide ? [] : edited.filter((each) => each.healthy === undefined);
  const differences = [...differencesOf(live, after), ...removed];
  const effect = differences.length > 0 ? 'change' : 'none';
  return { ...known, effect, differences, conflicts };
};

/** Previews an object that only the current revision has. */
const dropped = async (context: Context, object: ReleaseObject): Promise<Previewed> => {
  const isOutOfBounds = !context.mayWrite(object);
  const live = isOutOfBounds ? object.manifest : await context.cluster.get(object.type, object);
  const stays =
    live === null || textsAt(live, 'metadata', 'annotations')['helm.sh/resource-policy'] === 'keep';
  return { ...object, isOutOfBounds, live, effect: stays ? 'none' : 'delete' };
};

/** The API server's message about a Secret may quote its values. */
const explained = (object: ReleaseObject, preview: Promise<Previewed>): Promise<Previewed> =>
  preview.catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.code === 0) throw error;
    throw failed(`${objectText(object)}: ${isSecret(object) ? error.reason : error.message}`);
  });

const isRollbackHook = (manifest: unknown): boolean =>
  /-rollback/i.test(textAt(manifest, 'metadata', 'annotations', 'helm.sh/hook'));

/** Lists every object of both revisions, and the rollback hooks. @throws Failure */
export const previewOf = async (
  stored: StoredRelease,
  given: Omit<Context, 'isServerSide'>,
): Promise<readonly Previewed[]> => {
  const context = { ...given, isServerSide: stored.isServerSide };
  const locate = locator(context.cluster);
  const located = (manifests: readonly unknown[]) => Promise.all(manifests.map(locate));
  const current = await located(manifestsIn(stored.current));
  const target = await located(manifestsIn(stored.target));
  const hooks = await located(manifestsIn(stored.hooks).filter(isRollbackHook));
  const counterpart = (object: ReleaseObject, all: readonly ReleaseObject[]) =>
    all.find((each) => keyOf(each) === keyOf(object));
  const objects = await Promise.all([
    ...target.map((each) => explained(each, restored(context, each, counterpart(each, current)))),
    ...current
      .filter((each) => counterpart(each, target) === undefined)
      .map((each) => explained(each, dropped(context, each))),
  ]);
  return [
    ...objects,
    ...hooks.map(
      (each): Previewed => ({ ...each, effect: 'hook', isOutOfBounds: !context.mayWrite(each) }),
    ),
  ];
};
