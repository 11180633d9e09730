using System.Reflection;
using System.Text;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>Finds the types that a client must list, without the state machine's class.</summary>
internal static class Contracts
{
    /// <summary>Returns the public commands and queries of an assembly.</summary>
    /// <exception cref="ArgumentException">It has none.</exception>
    public static Type[] In(Assembly contracts)
    {
        ArgumentNullException.ThrowIfNull(contracts);
        var requests = Array.FindAll(
            contracts.GetExportedTypes(),
            static type => type is { IsAbstract: false, ContainsGenericParameters: false } && CoversTypedRequest(type));
        return requests.Length > 0 ? requests : throw new ArgumentException(
            $"Assembly '{contracts.GetName().Name}' has no public IRaftCommand or IRaftQuery<T>; pass the assembly that has "
            + "them, or list the types.",
            nameof(contracts));
    }

    /// <summary>Returns the given types, and the results that they and their derived types declare.</summary>
    public static Type[] WithResults(Type[] contracts)
    {
        ArgumentNullException.ThrowIfNull(contracts);
        var results = contracts.SelectMany(WithDerived).SelectMany(ResultsOf);
        return [.. contracts.Union(results.Where(TypedPayloads.IsObjectType))];
    }

    /// <summary>Returns whether a type is a command or query of a typed state machine.</summary>
    public static bool IsTypedRequest(Type type) => type.IsAssignableTo(typeof(IRaftCommand)) || ResultsOf(type).Any();

    /// <summary>Returns whether a type, or one that it stands for, is a command or query of a typed state machine.</summary>
    public static bool CoversTypedRequest(Type type) => WithDerived(type).Any(IsTypedRequest);

    /// <summary>Describes commands and queries, and the types that they stand for.</summary>
    public static RequestContract Describe(string stateMachine, IEnumerable<Type> requests) =>
        new(stateMachine, [.. requests.SelectMany(WithDerived).Select(JsonContract.NameOf).Distinct().Select(HashOf).Order()]);

    /// <summary>Describes a state machine of the library. Its requests are bytes, so its name stands for them.</summary>
    public static RequestContract DescribeBuiltIn(string name) => new(name, [HashOf($"built-in {name}")]);

    private static ulong HashOf(string name) => Capabilities.Hash(Encoding.UTF8.GetBytes(name));

    private static IEnumerable<Type> WithDerived(Type type) =>
        JsonContract.DerivedTypes(type).Where(derived => derived != type).SelectMany(WithDerived).Prepend(type);

    public static IEnumerable<Type> ResultsOf(Type request) =>
        from marker in request.GetInterfaces()
        where marker.IsGenericType
        let definition = marker.GetGenericTypeDefinition()
        where definition == typeof(IRaftCommand<>) || definition == typeof(IRaftQuery<>)
        select marker.GenericTypeArguments[0];
}
