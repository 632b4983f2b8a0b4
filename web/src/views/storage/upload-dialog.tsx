import { useRef, useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { ApiError, path, request } from '../../api';
import type { StorageStatus, UnfinishedUpload } from '../../api/types';
import { isWithin } from '../../frame/address';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import type { Follow } from '../../parts/outcome';
import { SelectField, TextField } from '../../parts/field';
import { StateText } from '../../parts/state';
import { FormGroup, ToggleGroup, ToggleGroupItem } from '../../pf';
import { contentLabel } from '../storages/model';
import { checksumParams, isFileName, suggestName } from './file-params';
import { type Site, useVolumes } from './site';
import { t } from './texts';
import { askOffset, earlierChecksum, patiently, startUpload, type Upload } from './uploads';

const EXTENSIONS: Record<string, RegExp> = {
  iso: /\.(iso|img)$/i,
  vztmpl: /\.tar(\.\w+)?$/i,
  import: /\.(ova|qcow2|raw|vmdk)$/i,
};

export const uploadKinds = ({ storage, type }: Site) =>
  type?.operations?.includes('upload') ? storage.content.filter((kind) => kind in EXTENSIONS) : [];

interface Props {
  site: Site;
  dropped?: File;
  /** It continues where this one has stopped. */
  resumed?: UnfinishedUpload;
  onClose: () => void;
}

/** A file of this computer, or a URL that the node fetches. */
function useSource({ site, dropped, resumed }: Props) {
  const [file, setFile] = useState(dropped);
  const [url, setUrl] = useState<string>();
  const isUrl = url !== undefined;
  const fields = dropped ? (
    <p>
      {dropped.name}, {size(dropped.size)}
    </p>
  ) : (
    <>
      {resumed ? (
        <p>{t('chooseAgain')}</p>
      ) : (
        <ToggleGroup aria-label={t('source')}>
          <ToggleGroupItem text={t('fromComputer')} isSelected={!isUrl} onChange={() => setUrl(undefined)} />
          <ToggleGroupItem
            text={t('fromUrl')}
            isSelected={isUrl}
            onChange={() => {
              setUrl(url ?? '');
              setFile(undefined);
            }}
          />
        </ToggleGroup>
      )}
      {isUrl ? (
        <TextField
          name="url"
          label="URL"
          type="url"
          help={t('urlHelp', { node: site.status.node })}
          value={url}
          onChange={(text) => setUrl(text.trim())}
          isRequired
        />
      ) : (
        <FormGroup label={t('file')} fieldId="file">
          <input id="file" type="file" required onChange={(event) => setFile(event.target.files?.[0])} />
        </FormGroup>
      )}
    </>
  );
  return { file, url, fields, name: file?.name ?? /\/\/[^?#]*\/([^/?#]*)/.exec(url ?? '')?.[1] ?? '' };
}

function useTarget({ site, resumed }: Props, sourceName: string, mayReplace: boolean) {
  const kinds = uploadKinds(site);
  const volumes = useVolumes(site);
  const [typed, setTyped] = useState(resumed?.volid?.replace(/.*\//, ''));
  const [chosen, setChosen] = useState<string>();
  const [checksum, setChecksum] = useState(earlierChecksum(resumed?.volid ?? ''));
  const filename = typed ?? suggestName(sourceName);
  const content = chosen ?? kinds.find((kind) => EXTENSIONS[kind]?.test(filename)) ?? kinds[0] ?? '';
  const volid = `${site.storage.id}:${content}/${filename}`;
  const exists = volumes.data?.some((volume) => volume.volid === volid);
  const badName =
    filename && !isFileName(filename) ? t('invalidName') : exists && !mayReplace ? t('nameTaken') : undefined;
  const badChecksum = checksumParams(checksum) ? undefined : t('invalidChecksum');
  // Without the list, a file could be replaced without a warning.
  const unlisted = volumes.data ? undefined : (volumes.error?.message ?? word('loading'));
  const fields = (
    <>
      <TextField
        name="filename"
        label={word('name')}
        value={filename}
        onChange={setTyped}
        error={badName}
        isRequired
      />
      {kinds.length > 1 && (
        <SelectField
          name="content"
          label={word('content')}
          value={content}
          onChange={setChosen}
          options={kinds.map((value) => ({ value, label: contentLabel(value) }))}
        />
      )}
      <TextField
        name="checksum"
        label={t('checksum')}
        help={t('checksumHelp')}
        value={checksum}
        onChange={setChecksum}
        error={badChecksum}
      />
      {exists && mayReplace && <StateText state="warning">{t('exists', { name: filename })}</StateText>}
    </>
  );
  return { volid, content, filename, checksum, fields, obstacle: badName ?? badChecksum ?? unlisted };
}

/** A refusal of the name or the size is better shown in the dialog than in the list. */
async function check({ site, resumed }: Props, upload: Upload) {
  const [state, { total, avail = 0 }] = await Promise.all([
    resumed ? patiently(() => askOffset(upload)) : askOffset(upload),
    request<StorageStatus>('GET', `${site.route}/status`, { fresh: true }).catch(() => site.status),
  ]);
  const missing = upload.file.size - state.offset - avail;
  if (resumed?.offset && !state.offset) throw new ApiError(400, t('otherFile'));
  if (total && missing > 0)
    throw new ApiError(507, t('tooLarge', { id: site.storage.id, size: size(missing) }));
  return state;
}

export function UploadDialog(props: Props) {
  const { site, resumed, onClose } = props;
  const { file, url, ...source } = useSource(props);
  const { fields, obstacle, ...target } = useTarget(props, source.name, url === undefined);
  const isClosed = useRef(false);
  // Only the node that has begun an upload continues it.
  const route = resumed?.node ? path`/nodes/${resumed.node}/storage/${site.storage.id}` : site.route;

  async function start(follow: Follow) {
    const { content, filename, checksum } = target;
    if (file) {
      const upload = { ...target, route, file };
      const state = await check(props, upload);
      if (!isClosed.current) startUpload(upload, state);
    } else {
      const started = await request<string>('POST', `${route}/download-url`, {
        url,
        content,
        filename,
        ...checksumParams(checksum),
      });
      await follow(started);
    }
    if (!isClosed.current && isWithin(site.address)) navigate(`${site.address}/${content}`);
  }

  return (
    <Dialog
      title={t('uploadTo', { id: site.storage.id })}
      verb={t(resumed ? 'resume' : url === undefined ? 'upload' : 'download')}
      run={start}
      onClose={() => {
        isClosed.current = true;
        onClose();
      }}
      obstacle={site.obstacle('Datastore.AllocateTemplate') ?? obstacle}
    >
      {source.fields}
      {fields}
    </Dialog>
  );
}
