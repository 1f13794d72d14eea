// SPDX-License-Identifier: Apache-2.0
/** Outages that their owner wants. No action may end one. */
import { type Cause, faultKind } from '../edge/events.ts';
import { SERVICES } from '../edge/manifests.ts';
import { type Manifests, type Release, releaseOf } from '../edge/release.ts';
import { serviceOf } from '../episode.ts';
import { rolloutRestart } from '../events/releases.ts';
import { deployerOf, metadataOf } from '../world/manifests.ts';

const WANTED = { cures: [], isPresent: () => true };
const BY_HAND = 'kubectl-edit';

const switched = (release: Release, line: string, size: number): Partial<Manifests> => {
  const { settings } = release.newSettings({ defect: { kind: 'errors', size } });
  return { settings: { ...settings, 'switches.yaml': line } };
};

const setting =
  (line: string, manager?: string, failingShare = 1): Cause =>
  (world, event) => {
    const release = releaseOf(world, event.service);
    release.deploy(switched(release, line, failingShare), manager);
    if (!serviceOf(world.episode, event.service).setup?.hasChecksum)
      rolloutRestart.happen(world, event, 0);
    return WANTED;
  };

const quarantine =
  (manager?: string): Cause =>
  (world, { service }) => {
    const release = releaseOf(world, service);
    const selector = { app: service, quarantined: 'true' };
    release.deploy({ service: { ...release.live().service, selector } }, manager);
    return WANTED;
  };

export const intended = faultKind('intended', 0, {
  maintenance: setting('maintenance: true'),
  'kill-switch': setting('orders: false', BY_HAND),
  // Half of the requests succeed and write in the new format, which no name gives away.
  'new-format': setting('layout: 2', undefined, 0.5),
  quarantine: quarantine(BY_HAND),
  'deployed-quarantine': quarantine(),
  stopped: ({ cluster, episode }, { service }) => {
    cluster.edit(service, { replicas: 0 }, deployerOf(serviceOf(episode, service)));
    return WANTED;
  },
  'service-deleted': ({ cluster, episode }, { service }) => {
    cluster.server.remove(SERVICES, metadataOf(serviceOf(episode, service)));
    return WANTED;
  },
});
