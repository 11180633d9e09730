using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Reflection;

namespace Raft.Tables.Transactions;

/// <summary>Refuses the class of a typed state machine if it keeps data outside of its transactions.</summary>
internal static class ClassRules
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, string?> Problems = new();

    /// <exception cref="RaftConfigurationException">The class breaks a rule.</exception>
    public static void Require(Type type)
    {
        if (Problems.GetOrAdd(type, FindProblem) is { } problem)
        {
            throw new RaftConfigurationException(problem);
        }
    }

    /// <summary>Refuses the two mistakes that the compiler accepts in a handler without a result.</summary>
    /// <exception cref="RaftConfigurationException">The command declares a result, or the handler is async.</exception>
    public static void RequireVoidHandler(Type owner, Type command, Delegate handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (command.GetInterface(typeof(IRaftCommand<>).FullName!) is { GenericTypeArguments: [var result] })
        {
            throw new RaftConfigurationException(
                $"{owner.Name}'s handler of {command.Name} returns nothing, but that command declares a result; use "
                + $"Command<{command.Name}, {result.Name}>");
        }

        if (handler.Method.IsDefined(typeof(AsyncStateMachineAttribute)))
        {
            throw new RaftConfigurationException(
                $"{owner.Name}'s handler of {command.Name} is async, so it would continue after its transaction has "
                + "ended; send a message with CommandContext.Send, and await in that message's handler");
        }
    }

    private static string? FindProblem(Type type)
    {
        if (type.IsAssignableTo(typeof(ITimedStateMachine)) || type.IsAssignableTo(typeof(IDurableStateMachine)))
        {
            return $"{type.Name} implements ITimedStateMachine or IDurableStateMachine, which only a low-level IStateMachine "
                + "may; use CommandContext.Schedule for timers";
        }

        for (var level = type; level.Assembly != typeof(ClassRules).Assembly; level = level.BaseType!)
        {
            var fields = level.GetFields(Declared);
            if (Array.Find(fields, static field => TableMembers.IsTable(field.FieldType)) is { } table)
            {
                return $"{level.Name}.{ValueModel.NameOf(table)} is a table, but is not part of State, so its rows would not be "
                    + "stored. Move it into the state's class, and reach it through State in each handler";
            }

            if (Array.Find(fields, MayHoldState) is { } field)
            {
                return $"{level.Name}.{ValueModel.NameOf(field)} can change, but is not part of State, so a restart or a change "
                    + "of leader would lose it, and a failed command would not roll it back. Move it into the state's class. If "
                    + "it is a service or a setting, keep it in a readonly field, and give a collection a read-only type such as "
                    + "IReadOnlyList<T>; if it is only a cache, mark it [NotStored]";
            }
        }

        return null;
    }

    private static bool MayHoldState(FieldInfo field) =>
        !ValueModel.IsNotStored(field) && (IsMutableCollection(field.FieldType) || FieldWrites.MayChange(field));

    private static bool IsMutableCollection(Type type)
    {
        if (CollectionModel.Of(type) is not { IsImmutable: false, IsView: false } model)
        {
            return false;
        }

        return model.Definition is { } definition
            ? definition != typeof(ReadOnlyMemory<>)
            : type.IsAssignableTo(typeof(ICollection)) || type.GetInterfaces().Append(type).Any(IsGenericCollection);

        static bool IsGenericCollection(Type candidate) =>
            candidate.IsGenericType && candidate.GetGenericTypeDefinition() == typeof(ICollection<>);
    }
}
