/* Red-black trees of entries. Their shape shows in the iteration order of a hash table, so a node
 * with two children must be replaced by its successor, not by its predecessor. */
#include "cql/java/library/containers.h"

static bool is_red(const entry *e)
{
    return e && e->red;
}

static int side_of(const entry *e)
{
    return e->parent->child[1] == e;
}

static void replace(entry **root, const entry *old, entry *with)
{
    *(old->parent ? &old->parent->child[side_of(old)] : root) = with;
    if (with)
        with->parent = old->parent;
}

static void attach(entry *parent, int side, entry *child)
{
    parent->child[side] = child;
    if (child)
        child->parent = parent;
}

/* Moves e down to that side. */
static void rotate(entry **root, entry *e, int side)
{
    entry *up = e->child[!side];
    replace(root, e, up);
    attach(e, !side, up->child[side]);
    attach(up, side, e);
}

void red_black_insert(entry **root, entry *parent, int side, entry *e)
{
    e->parent = parent;
    e->child[0] = e->child[1] = NULL;
    e->red = true;
    *(parent ? &parent->child[side] : root) = e;
    while (is_red(e->parent)) {
        parent = e->parent;
        side = side_of(parent);
        entry *grandparent = parent->parent, *uncle = grandparent->child[!side];
        grandparent->red = true;
        if (is_red(uncle)) {
            parent->red = uncle->red = false;
            e = grandparent;
            continue;
        }
        if (side_of(e) != side)
            rotate(root, parent, side);
        grandparent->child[side]->red = false;
        rotate(root, grandparent, !side);
        break;
    }
    (*root)->red = false;
}

/* The paths through that side of `parent` lack one black node. */
static void rebalance(entry **root, entry *parent, int side)
{
    while (parent && !is_red(parent->child[side])) {
        entry *sibling = parent->child[!side];
        if (sibling->red) {
            sibling->red = false;
            parent->red = true;
            rotate(root, parent, side);
        } else if (!is_red(sibling->child[0]) && !is_red(sibling->child[1])) {
            sibling->red = true;
            side = parent->parent && side_of(parent);
            parent = parent->parent;
        } else if (!is_red(sibling->child[!side])) {
            sibling->child[side]->red = false;
            sibling->red = true;
            rotate(root, sibling, !side);
        } else {
            sibling->red = parent->red;
            parent->red = sibling->child[!side]->red = false;
            rotate(root, parent, side);
            return;
        }
    }
    entry *e = parent ? parent->child[side] : *root;
    if (e)
        e->red = false;
}

void red_black_remove(entry **root, entry *e)
{
    entry *cut = e;
    if (e->child[0] && e->child[1])
        for (cut = e->child[1]; cut->child[0];)
            cut = cut->child[0];
    entry *parent = cut->parent;
    int side = parent && side_of(cut);
    bool was_red = cut->red;
    replace(root, cut, cut->child[!cut->child[0]]);
    if (cut != e) {
        replace(root, e, cut);
        attach(cut, 0, e->child[0]);
        attach(cut, 1, e->child[1]);
        cut->red = e->red;
        parent = parent == e ? cut : parent;
    }
    if (!was_red)
        rebalance(root, parent, side);
}
