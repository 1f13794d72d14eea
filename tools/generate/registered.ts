// SPDX-License-Identifier: Apache-2.0
import { type Kind, kinds } from '../../src/api/kinds.ts';
import { registered } from '../../src/control/registered.ts';

/** Lists the kinds with the registered detectors and actions. */
export const registeredKinds = (): readonly Kind[] => kinds(registered);
