// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { filteredEvent, ownMessage } from '../../../../src/kubernetes/objects/foreign-text.ts';

it.each([
  ['FailedMount', 'MountVolume.SetUp failed for volume "walnut" : secret "hazel" not found'],
  ['FailedAttachVolume', 'Multi-Attach error for volume "a" Volume is already used by pod(s) b-1'],
  ['FailedCreate', 'pods "walnut-1" is forbidden: exceeded quota: hazel'],
  ['FailedPostStartHook', 'PostStartHook failed'],
  ['ProvisioningFailed', 'storageclass.storage.k8s.io "walnut" not found'],
])("keeps Kubernetes' own %s", (reason, message) => {
  expect(filteredEvent({ reason, message })).toBe(message);
});

it.each([
  ['FailedPreStopHook', ''],
  ['FailedMount', 'MountVolume.SetUp failed for volume "walnut" : mount failed: '],
  ['FailedCreatePodSandBox', 'Failed to create pod sandbox: rpc error: code = Unknown desc = '],
  ['ProvisioningFailed', 'failed to provision volume with StorageClass "walnut": '],
  ['SyncLoadBalancerFailed', 'Error syncing load balancer: '],
  ['FailedCreate', "ValidatingAdmissionPolicy 'walnut' with binding 'hazel' denied request: "],
  ['FailedToInvoice', ''],
])('filters what a %s passes on', (reason, own) => {
  const message = `${own}order rejected for "Zorb Quux"`;
  expect(filteredEvent({ reason, message })).toBe(`${own}“order rejected for "*"”`);
});

it('leaves only the class of what a hook has printed', () => {
  const message = 'cannot save "Zorb Quux": Permission denied';
  expect(ownMessage({ reason: 'PostStartHookError', message })).toBe('(permission denied)');
});
