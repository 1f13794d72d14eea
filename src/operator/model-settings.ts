// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { baseUrl, duration, file } from './setting-schemas.ts';

export const MODEL_SETTINGS = {
  modelUrl: {
    schema: baseUrl,
    default: '',
    help: 'base URL of an OpenAI-compatible server, usually ending in /v1, which gets the case files of namespaces that opt in; empty: no model is called',
  },
  modelName: {
    schema: z.string().regex(/^[\x21-\x7e]{0,128}$/, 'must be at most 128 ASCII characters'),
    default: '',
    help: 'the model to ask there',
  },
  modelTokenFile: {
    schema: file,
    default: '',
    help: 'file with the bearer token for that server, read for each call; empty: none',
  },
  modelDailyCalls: {
    schema: z
      .string()
      .regex(/^[1-9][0-9]{0,4}$/, 'must be a number from 1 to 99999')
      .transform(Number),
    default: '100',
    help: 'maximum calls to the model in any 24 hours; a namespace gets at most half of what the others leave',
  },
  modelTimeout: {
    // Node's HTTP client waits no longer for the headers.
    schema: duration.refine((ms) => ms >= 1_000 && ms <= 300_000, 'must be from 1s to 5m'),
    default: '2m',
    help: 'deadline of a call to the model',
  },
} as const;
