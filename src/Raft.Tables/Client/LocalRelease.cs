using System.Collections.Concurrent;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Tables.Tables;

namespace Raft.Tables.Client;

/// <summary>
/// The tables that an actor system's own release declares, by group. Its clients then know which version of a row their types
/// mean, and can convert older ones. A process that has only the contracts has none.
/// </summary>
internal sealed class LocalRelease(ActorSystem system) : IExtension
{
    private readonly ConcurrentDictionary<string, StateSchema> _groups = new(StringComparer.Ordinal);

    public static LocalRelease Of(ActorSystem system) => system.WithExtension<LocalRelease, Provider>();

    /// <summary>Returns a group's tables in the actor system of a client's actor; null if it does not declare them.</summary>
    public static StateSchema? Find(IActorRef client, string group) => client is IInternalActorRef known && !client.IsNobody()
        ? Of(known.Provider.Guardian.Underlying.System)._groups.GetValueOrDefault(group)
        : null;

    /// <summary>Declares a group's tables for watches only, so that the actor system needs no settings of the library.</summary>
    public void DeclareForWatches(string group, StateSchema schema) => _groups[group] = schema;

    public void Declare(string group, StateSchema schema)
    {
        DeclareForWatches(group, schema);
        var types = schema.Tables.Select(static table => table.Rows).Append(schema.Root).OfType<RowType>();
        var codec = RaftSerialization.CodecOf(system);
        codec.DeclareRows(types.Select(rows => new RowVersion($"{rows.Owner} in {group}", rows.Type, rows.LatestVersion)));
    }

    private sealed class Provider : ExtensionIdProvider<LocalRelease>
    {
        public override LocalRelease CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
