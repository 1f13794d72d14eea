// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';

const source = 'examples/policies/recommended.yaml';

export const RECOMMENDED_POLICY = { source, path: join(import.meta.dirname, '../..', source) };
