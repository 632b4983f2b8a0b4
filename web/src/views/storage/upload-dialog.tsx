import { useRef, useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { isWithin } from '../../frame/address';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { SelectField } from '../../parts/field';
import { StateText } from '../../parts/state';
import { FormGroup } from '../../pf';
import { contentLabel } from '../storages/model';
import { shortName } from '../storages/names';
import { type Site, useVolumes } from './site';
import { t } from './texts';
import { askOffset, startUpload } from './uploads';

const EXTENSIONS: Record<string, RegExp> = {
  iso: /\.(iso|img)$/i,
  vztmpl: /\.tar(\.\w+)?$/i,
  import: /\.(ova|qcow2|raw|vmdk)$/i,
};

export const uploadKinds = ({ storage, type }: Site) =>
  type?.operations?.includes('upload') ? storage.content.filter((kind) => kind in EXTENSIONS) : [];

/** The daemon replaces each byte of an unusual character in a file's name. */
const storedName = (file: File) =>
  file.name.replace(/[^\w.-]+/g, (text) => '_'.repeat(new TextEncoder().encode(text).length));

export function UploadDialog({
  site,
  dropped,
  onClose,
}: {
  site: Site;
  dropped?: File;
  onClose: () => void;
}) {
  const kinds = uploadKinds(site);
  const [file, setFile] = useState(dropped);
  const [chosen, setChosen] = useState<string>();
  const isClosed = useRef(false);
  const content = chosen ?? kinds.find((kind) => file && EXTENSIONS[kind]?.test(file.name)) ?? kinds[0] ?? '';
  const volumes = useVolumes(site);
  // Without the list, a file could be replaced without a warning.
  const unlisted = volumes.data ? undefined : (volumes.error?.message ?? word('loading'));
  const existing = volumes.data?.find(
    (volume) => file && volume.content === content && shortName(volume) === storedName(file),
  );

  async function start() {
    if (!file) return;
    const upload = { storage: site.storage.id, route: site.route, file, content };
    // A refusal of the name is better shown here than in the list.
    await askOffset(upload);
    if (isClosed.current) return;
    startUpload(upload);
    if (isWithin(site.address)) navigate(`${site.address}/volumes`);
  }

  return (
    <Dialog
      title={t('uploadTo', { id: site.storage.id })}
      verb={t('upload')}
      run={start}
      onClose={() => {
        isClosed.current = true;
        onClose();
      }}
      obstacle={site.obstacle('Datastore.AllocateTemplate') ?? unlisted}
    >
      {dropped ? (
        <p>
          {dropped.name}, {size(dropped.size)}
        </p>
      ) : (
        <FormGroup label={t('file')} fieldId="file">
          <input id="file" type="file" required onChange={(event) => setFile(event.target.files?.[0])} />
        </FormGroup>
      )}
      <SelectField
        name="content"
        label={word('content')}
        value={content}
        onChange={setChosen}
        options={kinds.map((value) => ({ value, label: contentLabel(value) }))}
      />
      {file && storedName(file) !== file.name && <p>{t('storedAs', { name: storedName(file) })}</p>}
      {existing && <StateText state="warning">{t('exists', { name: shortName(existing) })}</StateText>}
    </Dialog>
  );
}
