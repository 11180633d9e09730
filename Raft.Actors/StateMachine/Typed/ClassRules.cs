using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Raft.Actors.StateMachine.Typed;

/// <summary>Refuses the class of a typed state machine if a restart would lose something that it keeps.</summary>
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
        if (command.GetInterface(typeof(ICommand<>).FullName!) is { GenericTypeArguments: [var result] })
        {
            throw new RaftConfigurationException(
                $"{owner.Name}'s handler of {command.Name} returns nothing, but that command declares a result; use "
                + $"Command<{command.Name}, {result.Name}>");
        }

        if (handler.Method.IsDefined(typeof(AsyncStateMachineAttribute)))
        {
            throw new RaftConfigurationException(
                $"{owner.Name}'s handler of {command.Name} is async, so it would change the state at a different time on each "
                + "server; send a message with CommandContext.Send, and await in that message's handler");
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
            if (Array.Find(level.GetFields(Declared), MayHoldState) is { } field)
            {
                // The compiler names a property's field <Name>k__BackingField.
                var name = field.Name.TrimStart('<').Split('>')[0];
                return $"{level.Name}.{name} can change, but is not part of State, so a restart would lose it and replicas "
                    + "would differ. Move it into the state's class. If it is a service or a setting, make it readonly; if it "
                    + "is only a cache, mark the field [NonSerialized]";
            }
        }

        return null;
    }

    private static bool MayHoldState(FieldInfo field)
    {
        var isCapturedParameter = field.Name.EndsWith(">P", StringComparison.Ordinal);
        if (isCapturedParameter || field.IsDefined(typeof(NonSerializedAttribute)))
        {
            return false;
        }

        return !field.IsInitOnly || IsMutableCollection(field.FieldType);
    }

    private static bool IsMutableCollection(Type type) =>
        type.IsAssignableTo(typeof(IEnumerable))
        && type.Namespace is "System.Collections" or "System.Collections.Generic" or "System.Collections.Concurrent"
        && !type.Name.StartsWith("IReadOnly", StringComparison.Ordinal)
        && !type.Name.StartsWith(nameof(IEnumerable), StringComparison.Ordinal);
}
