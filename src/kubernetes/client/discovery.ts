// SPDX-License-Identifier: Apache-2.0
import { isNotFound } from './api-error.ts';
import { groupPath, type ResourceType } from './resource.ts';
import type { Transport } from './transport/transport.ts';

/**
 * Says whether the server serves a resource now.
 *
 * @throws ApiError when that is not known: a broken aggregated API is not an absent one
 */
export async function hasResource(
  transport: Pick<Transport, 'request'>,
  type: Pick<ResourceType, 'group' | 'version' | 'resource'>,
): Promise<boolean> {
  const path = groupPath(type.group, type.version);
  try {
    const { body } = await transport.request({ method: 'GET', path });
    const { resources } = body as { readonly resources?: readonly { readonly name?: string }[] };
    return (resources ?? []).some((each) => each.name === type.resource);
  } catch (error) {
    if (isNotFound(error)) return false;
    throw error;
  }
}
