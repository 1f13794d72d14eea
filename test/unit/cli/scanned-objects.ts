// SPDX-License-Identifier: Apache-2.0
import { SavedObjects } from '../../../src/cli/scan/saved-objects.ts';
import { type ScanOptions, scan } from '../../../src/offline/scan/scan.ts';
import { app, conditions, NOW_MS, node, object, service } from '../../model/platform-objects.ts';
import type { Json } from '../../soak/cluster/objects.ts';

export const BASE = [node('n1'), node('n2'), app('policy/other', ['n2']), service('policy/other')];

export const report = (objects: Json, options: Partial<ScanOptions> = {}) => {
  const saved = new SavedObjects();
  saved.add([BASE, objects]);
  return scan(saved, { nowMs: NOW_MS, afterMs: 60_000, needs: [], ...options });
};
/** Each problem as its reason, and after `<` the name of its cause. */
export const found = async (...given: Parameters<typeof report>) =>
  (await report(...given)).problems
    .map(({ reason, causedBy }) => (causedBy ? `${reason}<${causedBy.name}` : reason))
    .join(' ');
export const custom = (type: string, text: string, ageS = 600, { status, ...fields }: Json = {}) =>
  object(type.replace(' ', '/v1 '), 'a/it', {
    status: { ...conditions(text, ageS), ...status },
    ...fields,
  });
