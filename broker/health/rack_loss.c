/* SPDX-License-Identifier: Apache-2.0 */
/* One pass over the voters and the partitions, and two texts made from it. */
#include "health/rack_loss.h"

#include "catalog/ids.h"
#include "catalog/racks.h"
#include "handle/broker.h"
#include "handle/cluster/quorum_describe.h"

enum { VOTERS_MAX = 64 };

/* To a partition, in rising order. */
enum harm { HARM_NONE, HARM_READ_ONLY, HARM_OFFLINE, HARMS };

struct loss {
    uint32_t voters;
    uint32_t partitions[HARMS];
    uint32_t to_move; /* Partitions that are harmed less once their replicas are spread. */
};

struct survey {
    const struct broker *broker;
    struct racks racks;
    struct loss losses[RACKS_MAX];
    uint32_t voters;
};

static enum harm harm_of(uint32_t replicas, uint32_t lost, uint32_t min_insync)
{
    uint32_t needed = min_insync < replicas ? min_insync : replicas;
    if (lost == replicas)
        return HARM_OFFLINE;
    return replicas - lost < needed ? HARM_READ_ONLY : HARM_NONE;
}

/* Replicas that a reassignment adds count once it has ended. */
static void count_partition(struct survey *survey, const struct catalog_partition *partition,
                            uint32_t min_insync)
{
    uint32_t replicas = partition->replica_count - partition->adding_count;
    int32_t racks[CATALOG_REPLICAS_MAX];
    uint32_t named = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        int32_t id = partition->replicas[i];
        racks[named] = racks_index_of(&survey->racks, survey->broker->catalog, id);
        named += racks[named] >= 0 && !ids_contain(partition->adding, partition->adding_count, id);
    }
    for (uint32_t i = 0; i < named; i++) {
        if (ids_contain(racks, i, racks[i]))
            continue;
        uint32_t lost = 0;
        for (uint32_t k = i; k < named; k++)
            lost += racks[k] == racks[i];
        struct loss *loss = &survey->losses[racks[i]];
        enum harm harm = harm_of(replicas, lost, min_insync);
        loss->partitions[harm]++;
        if (harm != HARM_NONE && !partition->placed)
            loss->to_move +=
                harm > harm_of(replicas, racks_least_share(&survey->racks, named), min_insync);
    }
}

static void count_topic(struct survey *survey, const struct catalog_topic *topic)
{
    uint32_t min_insync = (uint32_t)broker_min_insync_replicas(survey->broker, topic->config);
    struct catalog_partition partition;
    for (int32_t i = 0; catalog_partition_find(survey->broker->catalog, topic, i, &partition); i++)
        count_partition(survey, &partition, min_insync);
}

static void count_voters(struct survey *survey)
{
    const struct broker *broker = survey->broker;
    struct quorum_describe *quorum = broker->quorum_describe;
    struct quorum_voter voters[VOTERS_MAX] = {{.node_id = broker->node_id}};
    survey->voters = quorum == NULL ? 1 : quorum->ops->voters(quorum, voters, VOTERS_MAX);
    for (uint32_t i = 0; i < survey->voters; i++) {
        int32_t index = racks_index_of(&survey->racks, broker->catalog, voters[i].node_id);
        if (index >= 0)
            survey->losses[index].voters++;
    }
}

/* False, and at no cost, with fewer than `racks_min` racks. */
static bool survey_take(struct survey *survey, const struct broker *broker, uint32_t racks_min)
{
    *survey = (struct survey){.broker = broker};
    racks_read(broker->catalog, &survey->racks);
    if (survey->racks.count < racks_min)
        return false;
    count_voters(survey);
    catalog_for_topics(topic, broker->catalog)
        count_topic(survey, topic);
    return true;
}

static bool takes_majority(const struct survey *survey, const struct loss *loss)
{
    return loss->voters > 0 && 2 * loss->voters >= survey->voters;
}

void rack_loss_write_health(struct health_lines *lines, const struct broker *broker)
{
    struct survey survey;
    if (!survey_take(&survey, broker, 2))
        return;
    struct racks voting;
    racks_read_for_voters(broker->catalog, &voting);
    bool voters_move = racks_fit_voters(&voting, 3);
    bool replicas_move = config_node_boolean(broker->config, "topicfs.balance.enable");
    for (uint32_t i = 0; i < survey.racks.count; i++) {
        const struct loss *loss = &survey.losses[i];
        bool by_voters = voters_move && takes_majority(&survey, loss);
        bool by_replicas = replicas_move && loss->to_move > 0;
        if (!by_voters && !by_replicas)
            continue;
        struct text *text = health_add_about(lines, HEALTH_RACK_NEEDED, survey.racks.each[i].name);
        text_add(text, "it has ");
        if (by_voters)
            text_add(text, "%u of %u voters%s", loss->voters, survey.voters,
                     by_replicas ? " and " : "");
        if (by_replicas)
            text_add(text, "too many replicas of %u partition%s", loss->to_move,
                     loss->to_move == 1 ? "" : "s");
        text_add(health_remedy(lines, "; "), "they move to other racks automatically, see %s",
                 HEALTH_FILE(lines, "cat", ".cluster/racks"));
    }
}

void rack_loss_write_table(struct text *text, const struct broker *broker)
{
    struct survey survey;
    text_add(text, "rack\tnodes\tvoters\tmajority\tread_only\toffline\n");
    if (!survey_take(&survey, broker, 1))
        return;
    for (uint32_t i = 0; i < survey.racks.count; i++) {
        const struct loss *loss = &survey.losses[i];
        text_add(text, "%s\t%u\t%u\t%s\t%u\t%u\n", survey.racks.each[i].name,
                 survey.racks.each[i].nodes, loss->voters,
                 takes_majority(&survey, loss) ? "lost" : "kept", loss->partitions[HARM_READ_ONLY],
                 loss->partitions[HARM_OFFLINE]);
    }
}
