import { useState } from 'react';
import { path, request, useObstacle } from '../../api';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { Dialog } from '../../parts/dialog';
import { TextField } from '../../parts/field';
import type { Follow } from '../../parts/outcome';
import { t } from './texts';

/** Creates a pool for RBD in the node's own Ceph cluster. */
export function CreatePool({ node, onCreated }: { node: string; onCreated: (pool: string) => void }) {
  const obstacle = useObstacle()({ privilege: 'Sys.Modify', node });
  const [isOpen, setOpen] = useState(false);
  const [name, setName] = useState('');

  async function create(follow: Follow) {
    await follow(request('POST', path`/nodes/${node}/ceph/pool`, { name }));
    onCreated(name);
  }

  return (
    <div className="scanned">
      <ActionButton variant="link" isInline obstacle={obstacle} onClick={() => setOpen(true)}>
        {t('createPool')}…
      </ActionButton>
      {isOpen && (
        <Dialog
          title={t('createPool')}
          verb={t('createPool')}
          run={create}
          onClose={() => setOpen(false)}
          command={['pvesm', 'ceph', 'pool', 'add', name]}
        >
          <TextField name="name" label={word('name')} value={name} onChange={setName} isRequired />
        </Dialog>
      )}
    </div>
  );
}
