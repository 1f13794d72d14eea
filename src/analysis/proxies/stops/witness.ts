// SPDX-License-Identifier: Apache-2.0
import type { Shift } from '../../../base/domain/evidence/stopped-route.ts';
import type { Responses } from '../../requests/responses/responses.ts';

/** One source of a workload's responses: a route of a proxy, or what its pods report themselves. */
export interface Witness extends Pick<Shift, 'workload' | 'service' | 'address'> {
  readonly responses: Responses;
}
