// People who ring together.
import { useDocuments } from "../documents.js";
import { GroupForm } from "../forms/group.js";
import { DeletionWithExtension, extensionIn } from "../forms/own-extension.js";
import { nameOf, usePeople } from "../lists.js";
import { Collection, bulkDeletion, withDeletion } from "../parts/collection.js";
import { html } from "../ui.js";
import { list, t } from "../words.js";

const Details = withDeletion(GroupForm, "groups", "/groups", DeletionWithExtension);

/** @param {{ id?: string }} properties */
export function Groups({ id }) {
  const people = usePeople() ?? [];
  const callflows = useDocuments("callflows") ?? [];
  const rowOf = (/** @type {Doc} */ { id: own, endpoints = {} }) => ({
    about: [
      extensionIn(callflows, "groups", own),
      list(people.filter((person) => person.id in endpoints).map(nameOf)),
    ]
      .filter(Boolean)
      .join(" · "),
    state: !Object.keys(endpoints).length && t`No members`,
    tone: "warn",
  });
  return html`
    <${Collection} path="/groups" id=${id} title=${t`Ring groups`}
      documents=${useDocuments("groups")}
      about=${t`Give a ring group an extension, or add it to a number’s call flow.`} rowOf=${rowOf}
      adding=${{ new: t`Add a ring group` }} empty=${t`No ring groups.`} Details=${Details}
      actions=${[bulkDeletion("groups")]} />`;
}
