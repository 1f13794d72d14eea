// SPDX-License-Identifier: Apache-2.0
import { markAdvanced } from './core-fields.ts';
import { structuralSchema } from './crd-schema.ts';
import type { Kind } from './kinds.ts';
import { GROUP, VERSION } from './scalars.ts';

/** Text that `kubectl explain` shows for the fields that every object has. */
const OBJECT_FIELDS = {
  apiVersion: { type: 'string', description: `${GROUP}/${VERSION}` },
  kind: { type: 'string', description: 'Kind of the object.' },
  metadata: { type: 'object' },
};

/** kstatus takes an object without any status for reconciled, so Flux would pass an invalid one that is new. */
const UNSEEN = { default: { observedGeneration: 0 } };

/**
 * Builds the CustomResourceDefinition of a kind.
 * @throws SchemaError when a schema has no faithful structural counterpart
 */
export const customResourceDefinition = (kind: Kind) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${kind.plural}.${GROUP}` },
  spec: {
    group: GROUP,
    scope: kind.scope,
    names: {
      kind: kind.kind,
      listKind: `${kind.kind}List`,
      plural: kind.plural,
      singular: kind.singular,
      shortNames: [kind.shortName],
      categories: ['homeostat'],
    },
    versions: [
      {
        name: VERSION,
        served: true,
        storage: true,
        subresources: { status: {} },
        additionalPrinterColumns: kind.columns,
        // The API server drops an empty list, which GitOps tools would take for drift.
        ...(kind.selectable.length > 0 && {
          selectableFields: kind.selectable.map((jsonPath) => ({ jsonPath })),
        }),
        schema: {
          openAPIV3Schema: {
            type: 'object',
            description: kind.description,
            required: ['spec'],
            properties: {
              ...OBJECT_FIELDS,
              spec: markAdvanced(structuralSchema(kind.spec, 'spec'), kind.core),
              status: { ...structuralSchema(kind.status, 'status'), ...(kind.isApplied && UNSEEN) },
            },
          },
        },
      },
    ],
  },
});
