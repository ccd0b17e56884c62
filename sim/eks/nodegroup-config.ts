import type { Agenda } from './agenda.ts';
import type { Nodegroup, ScalingConfig } from './eks-server.ts';
import { ServiceError } from './service-error.ts';

const UPDATE_SECONDS = 30;

/**
 * UpdateNodegroupConfig for sizes. Returns the id of the update, which takes effect when it ends.
 *
 * @param resize sets the desired capacity of the group, which then chooses the machines to end
 */
export function updateScalingConfig(
  nodegroup: Nodegroup,
  given: ScalingConfig,
  agenda: Agenda,
  resize: (desired: number) => void,
): string {
  const { group, status, updates = [] } = nodegroup;
  if (group === undefined || (status !== 'ACTIVE' && status !== 'DEGRADED')) {
    throw new ServiceError('ResourceInUseException', `Nodegroup cannot be updated as it is currently ${status}`, 409);
  }
  const { minSize = group.min, maxSize = group.max, desiredSize = nodegroup.recordedSize ?? group.desired } = given;
  const invalid = (message: string): Error => new ServiceError('InvalidParameterException', message);
  if (maxSize < 1) throw invalid('Max size must be at least 1');
  if (minSize > desiredSize)
    throw invalid(`Minimum capacity ${minSize} can't be greater than desired size ${desiredSize}`);
  if (desiredSize > maxSize) throw invalid(`desired capacity ${desiredSize} can't be greater than max size ${maxSize}`);
  const update = { id: `update-${updates.length + 1}`, createdAt: agenda.now() / 1000 };
  nodegroup.status = 'UPDATING';
  nodegroup.updates = [...updates, { ...update, status: 'InProgress' }];
  agenda.after(UPDATE_SECONDS, () => {
    [group.min, group.max] = [minSize, maxSize];
    resize(desiredSize);
    nodegroup.recordedSize = undefined;
    nodegroup.status = status;
    nodegroup.updates = [...updates, { ...update, status: 'Successful' }];
  });
  return update.id;
}
