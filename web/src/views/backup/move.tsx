import type { Action } from '../../parts/actions';
import { openDialog } from '../../parts/dialog-host';
import { Move } from '../move/move';
import { t } from '../move/texts';
import { useSite } from '../storage/site';
import { useStorages } from '../storages/use-storages';
import type { Backup } from './queries';

function MoveBackup({ backup, onClose }: { backup: Backup; onClose: () => void }) {
  const storage = useStorages().storages?.find(({ id }) => id === backup.storage);
  const site = useSite(storage, backup.nodes[0]);
  return site && <Move site={site} volume={backup} onClose={onClose} />;
}

export const moveAction = (obstacle: string | undefined, backup: Backup): Action => ({
  label: `${t('move')}…`,
  obstacle,
  run: () => openDialog((onClose) => <MoveBackup backup={backup} onClose={onClose} />),
});
