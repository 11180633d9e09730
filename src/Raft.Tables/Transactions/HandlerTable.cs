using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Schemas;
using Raft.Tables.Timers;

namespace Raft.Tables.Transactions;

/// <summary>
/// The handlers of a typed state machine, by the types of their commands and queries. It changes only in the state machine's
/// constructor, so the leader's thread may read it.
/// </summary>
/// <param name="owner">The state machine's class, for error messages.</param>
internal sealed class HandlerTable(Type owner)
{
    private readonly Dictionary<Type, Func<object, CommandContext, object?>> _commands = [];
    private readonly Dictionary<Type, Func<object, object?>> _queries = [];
    private readonly List<Type> _results = [];

    /// <summary>The types of the commands, the queries and their results.</summary>
    public ImmutableArray<Type> Types =>
        [.. _commands.Keys.Concat(_queries.Keys).Concat(_results).Where(TypedPayloads.IsObjectType).Distinct()];

    public RequestContract Contract => Contracts.Describe(owner.Name, _commands.Keys.Concat(_queries.Keys));

    private PayloadCodec CommandCodec => field ??= TypedPayloads.CodecOf(_commands.Keys);

    public void AddCommand(Type command, Type? result, Func<object, CommandContext, object?> handler) =>
        Add(_commands, command, result, handler);

    public void AddQuery(Type query, Type result, Func<object, object?> handler) => Add(_queries, query, result, handler);

    public Func<object, CommandContext, object?>? FindCommand(object command) => Find(_commands, command);

    public Func<object, object?>? FindQuery(object query) => Find(_queries, query);

    public string DescribeMissing(string kind, object message) =>
        $"{owner.Name} has no handler for the {kind} {(message is ReadOnlyMemory<byte> ? "of bytes" : message.GetType())}; "
        + "add one in its constructor, or send it to another group";

    /// <exception cref="InvalidOperationException">The command has no handler.</exception>
    public (EncodedPayload Payload, TypeSchema? Schema) EncodeTimerCommand(IRaftCommand command) => FindCommand(command) is null
        ? throw new InvalidOperationException(DescribeMissing("timer's command", command))
        : TypedPayloads.WithSchema(CommandCodec, RequestSchema.RemoveFrom(CommandCodec.EncodeReadable(command).Payload));

    /// <summary>Returns why this release would misread the timers' commands of a schema; null if it would not.</summary>
    public string? FindConflict(TypeSchema stored) => EffectSchemas.FindConflict(CommandCodec, stored);

    /// <exception cref="PayloadException">This release cannot read the command, or has no handler for it.</exception>
    public object DecodeTimerCommand(PendingTimer timer)
    {
        try
        {
            var command = CommandCodec.Decode(timer.Command)!;
            CommandCodec.RequireNullsKept(timer.Command);
            return command;
        }
        catch (PayloadException cause)
        {
            throw new PayloadException(
                $"{owner.Name} cannot apply the command of the pending timer '{timer.Name}'; keep its type and its handler "
                + $"until such timers have fired ({cause.Message})",
                cause);
        }
    }

    private static THandler? Find<THandler>(Dictionary<Type, THandler> handlers, object message)
        where THandler : class
    {
        if (handlers.TryGetValue(message.GetType(), out var exact))
        {
            return exact;
        }

        return handlers.FirstOrDefault(handler => handler.Key.IsInstanceOfType(message)).Value;
    }

    private void Add<THandler>(Dictionary<Type, THandler> handlers, Type message, Type? result, THandler handler)
    {
        foreach (var other in handlers.Keys)
        {
            if (other.IsAssignableFrom(message) || other.IsAssignableTo(message))
            {
                throw new RaftConfigurationException(
                    $"{owner.Name} has handlers for both {other.Name} and {message.Name}, which overlap; keep only one");
            }
        }

        handlers.Add(message, handler);
        if (result is not null)
        {
            _results.Add(result);
        }
    }
}
