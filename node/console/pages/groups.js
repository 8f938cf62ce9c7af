// People who ring together.
import { useDocuments } from "../documents.js";
import { GroupForm } from "../forms/group.js";
import { nameOf, usePeople } from "../lists.js";
import { Collection, withDeletion } from "../parts/collection.js";
import { html } from "../ui.js";
import { list, t } from "../words.js";

const Details = withDeletion(GroupForm, "groups", "/groups");

/** @param {{ id?: string }} properties */
export function Groups({ id }) {
  const people = usePeople() ?? [];
  const rowOf = (/** @type {Doc} */ { endpoints = {} }) => ({
    about: list(people.filter((person) => person.id in endpoints).map(nameOf)),
    state: !Object.keys(endpoints).length && t`No members`,
    tone: "warn",
  });
  return html`
    <${Collection} path="/groups" id=${id} title=${t`Groups`} documents=${useDocuments("groups")}
      about=${t`To let a group ring, choose it in a step of a number.`} rowOf=${rowOf}
      adding=${{ new: t`Add a group` }} empty=${t`No groups.`} Details=${Details} />`;
}
