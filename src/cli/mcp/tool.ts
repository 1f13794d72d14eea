// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { isRecord } from '../../base/domain/runtime/json.ts';
import type { Call } from './call.ts';

/** A tool, whose `run` is given only arguments that `input` has accepted. */
export interface Tool {
  readonly name: string;
  readonly description: string;
  readonly input: z.ZodType;
  readonly run: (args: never, call: Call) => Promise<object>;
  readonly writes?: true;
}

/** Some models send null for what they omit. The schemas do not offer it, since some clients drop a tool with a union. */
const withoutNulls = (args: unknown): unknown =>
  isRecord(args)
    ? Object.fromEntries(Object.entries(args).filter(([, each]) => each !== null))
    : args;

export const tool = <Shape extends z.ZodRawShape>(
  name: string,
  description: string,
  shape: Shape,
  run: (args: z.output<z.ZodObject<Shape>>, call: Call) => Promise<object>,
): Tool => ({ name, description, input: z.preprocess(withoutNulls, z.strictObject(shape)), run });

const NAME = '[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?';
export const objectName = z
  .string()
  .regex(new RegExp(`^${NAME}$`), 'must be the name of an object');
export const anyNamespace = objectName
  .optional()
  .describe('Only this namespace. By default all, or the one that this server is limited to.');
export const oneNamespace = objectName
  .optional()
  .describe("By default the namespace of this server's -n flag, or of the kubeconfig context.");
export const workloadName = z
  .string()
  .regex(new RegExp(`^([a-z]{1,20}/)?${NAME}$`), 'must be NAME or KIND/NAME, in lower case')
  .describe('Such as web, statefulset/db or pod/web-5d9c7b6f4-x2x1z.');
