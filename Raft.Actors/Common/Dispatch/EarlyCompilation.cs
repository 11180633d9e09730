using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Event;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// JIT-compiles the code for elections and connection failures in advance. Otherwise .NET compiles about 500 methods when a
/// process first loses a leader, which delays the election.
/// </summary>
/// <remarks>
/// The code is selected by the names of its namespaces, because this layer may not refer to the layers above it.
/// <c>EarlyCompilationTests</c> fails if a name selects nothing, or if a step of a failover has moved out of the selection.
/// </remarks>
internal static class EarlyCompilation
{
    private const BindingFlags DeclaredMembers = BindingFlags.DeclaredOnly
        | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>
    /// The types to compile, each set after its delay. A starting server is busy, and a short-lived one does not benefit
    /// from a second of CPU time. Only the leader's code is urgent, because a rolling deploy soon hands over to this process.
    /// </summary>
    private static readonly (TimeSpan Delay, Func<IEnumerable<Type>> FindTypes)[] Stages =
        [(TimeSpan.FromSeconds(1), FindLeaderTypes), (TimeSpan.FromSeconds(5), FindOtherTypes)];

    internal static readonly string[] LeaderNamespaces =
    [
        "Raft.Actors.Node.Consensus.Elections", "Raft.Actors.Node.Consensus.Leader", "Raft.Actors.Node.Consensus.Proposals",
        "Raft.Actors.Node.Services", "Raft.Actors.Replication",
        "Raft.Actors.StateMachine.Proposing", "Raft.Tables.Serving", "Raft.Tables.Transactions",
        "Raft.Tables.Tables", "Raft.Tables.Timers", "Raft.Tables.Outbox",
    ];

    internal static readonly string[] OtherNamespaces =
    [
        "Raft.Messages", "Raft.Actors.Protocol", "Raft.Actors.Storage.Log", "Raft.Actors.Transport", "Raft.Actors.Node",
        "Akka.Actor", "Akka.Dispatch", "Akka.Event", "Akka.Remote",
    ];

    /// <summary>The compiler-generated methods of records, which elections do not call.</summary>
    private static readonly HashSet<string> Unused =
        ["ToString", "PrintMembers", "Equals", "GetHashCode", "op_Equality", "op_Inequality"];

    private static int _isScheduled;

    /// <summary>Schedules the compilation when the process's first group starts. Later calls do nothing.</summary>
    public static void Schedule(ActorSystem system)
    {
        if (Interlocked.Exchange(ref _isScheduled, 1) == 1)
        {
            return;
        }

        var log = Akka.Event.Logging.GetLogger(system, typeof(EarlyCompilation));
        foreach (var (delay, findTypes) in Stages)
        {
            var thread = new Thread(() => Compile(log, findTypes())) { IsBackground = true, Name = "raft-compilation" };
            system.Scheduler.Advanced.ScheduleOnce(delay, thread.Start);
        }
    }

    /// <summary>JIT-compiles all stages on the calling thread, and returns how many methods were compiled.</summary>
    internal static int Compile(ILoggingAdapter log) => Stages.Sum(stage => Compile(log, stage.FindTypes()));

    private static int Compile(ILoggingAdapter log, IEnumerable<Type> types)
    {
        var methods = types
            .SelectMany(static type => type.GetMembers(DeclaredMembers))
            .OfType<MethodBase>()
            .Where(static method => !method.IsAbstract && !method.ContainsGenericParameters && !Unused.Contains(method.Name));
        var compiled = 0;
        foreach (var method in methods)
        {
            try
            {
                var typeArguments = Array.ConvertAll(method.DeclaringType!.GenericTypeArguments, static type => type.TypeHandle);
                RuntimeHelpers.PrepareMethod(method.MethodHandle, typeArguments);
                compiled++;
            }
            catch (Exception exception)
            {
                // .NET compiles the method on its first call instead, and reports any error then.
                log.Debug("failed to precompile {Type}.{Method}: {Reason}", method.DeclaringType, method.Name, exception.Message);
            }
        }

        return compiled;
    }

    internal static IEnumerable<Type> FindLeaderTypes()
    {
        // The typed layer is loaded by now if a server of this process has it.
        var assemblies = AppDomain.CurrentDomain.GetAssemblies()
            .Where(static assembly => assembly.GetName().Name is "Raft.Actors" or "Raft.Tables");
        var types = TypesIn(LeaderNamespaces, assemblies).ToList();
        return types.Concat(types.SelectMany(CollectionsOf).Distinct());
    }

    internal static IEnumerable<Type> FindOtherTypes() => TypesIn(
        OtherNamespaces,
        [typeof(EarlyCompilation).Assembly, typeof(Akka.Remote.RemoteActorRef).Assembly, typeof(IActorRef).Assembly]);

    private static IEnumerable<Type> TypesIn(string[] namespaces, IEnumerable<Assembly> assemblies) =>
        assemblies.SelectMany(static assembly => assembly.GetTypes()).Where(type => ShouldCompile(type, namespaces));

    /// <summary>
    /// Returns the collections of structs in a type's fields, with their enumerators. Even a precompiled application has no code
    /// for them.
    /// </summary>
    private static IEnumerable<Type> CollectionsOf(Type owner) => owner.GetFields(DeclaredMembers)
        .Select(static field => field.FieldType)
        .Where(static type => type is { IsClass: true, Namespace: "System.Collections.Generic" }
            && Array.Exists(type.GenericTypeArguments, static argument => argument.IsValueType))
        .SelectMany(WithNestedTypes);

    private static IEnumerable<Type> WithNestedTypes(Type generic) => generic.GetNestedTypes()
        .Where(nested => nested.GetGenericArguments().Length == generic.GenericTypeArguments.Length)
        .SelectMany(nested => WithNestedTypes(nested.MakeGenericType(generic.GenericTypeArguments)))
        .Prepend(generic);

    private static bool ShouldCompile(Type type, string[] namespaces) =>
        !type.ContainsGenericParameters
        && !type.IsInterface
        && !type.IsSubclassOf(typeof(Delegate))
        && type.Namespace is { } typeNamespace
        && Array.Exists(namespaces, used => typeNamespace.StartsWith(used, StringComparison.Ordinal));
}
