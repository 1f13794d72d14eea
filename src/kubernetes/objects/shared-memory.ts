// SPDX-License-Identifier: Apache-2.0
/** Reads from a manifest what a container keeps in shared memory, which RSS leaves out. */
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import { containerSettings } from './container-settings.ts';
import { at, listAt, textAt } from './raw-json.ts';

const POSTGRES_IMAGE = /postg(?:res|is)|pgvector|spilo|timescale|patroni/;

const mountsMemory = (container: unknown, spec: unknown): boolean =>
  listAt(spec, 'volumes')
    .filter((volume) => textAt(volume, 'emptyDir', 'medium') === 'Memory')
    .some((volume) =>
      listAt(container, 'volumeMounts').some(
        (mount) => at(mount, 'name') === at(volume, 'name') && at(mount, 'readOnly') !== true,
      ),
    );

/** Computes it for a container of the pod with this `spec`, or returns what a trimmed one carries. */
export const sharedMemoryOf = (
  container: unknown,
  spec: unknown,
): Pick<ContainerFacts, 'sharedMemory'> => {
  const kept = at(container, 'sharedMemory');
  if (kept === 'Buffers' || kept === 'Data') return { sharedMemory: kept };
  if (POSTGRES_IMAGE.test(textAt(container, 'image'))) return { sharedMemory: 'Buffers' };
  const { variables, words } = containerSettings(container, spec);
  const usesZgc = [...variables.values(), ...words].some((text) => text.includes('-XX:+UseZGC'));
  return usesZgc || mountsMemory(container, spec) ? { sharedMemory: 'Data' } : {};
};
