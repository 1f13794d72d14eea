// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';

const version = 4;
const source = `examples/policies/recommended-v${version}.yaml`;

/** The version of the recommended policy that gets new fields. A released one never changes. */
export const NEWEST_POLICY = { version, source, path: join(import.meta.dirname, '../..', source) };
