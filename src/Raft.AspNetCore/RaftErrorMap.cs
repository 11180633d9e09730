using Microsoft.AspNetCore.Mvc;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Hosting;

/// <summary>Maps an application's exception types to HTTP statuses and problem details.</summary>
public sealed class RaftErrorMap
{
    private readonly Dictionary<string, (int Status, Action<HandlerError, ProblemDetails>? Customize)> _byName = [];

    internal RaftErrorMap()
    {
    }

    /// <summary>Whether the exceptions that endpoints throw themselves are mapped too.</summary>
    internal bool CoversEndpoints { get; init; }

    /// <summary>Maps an exception type, and those that derive from it. The nearest mapped type decides.</summary>
    /// <typeparam name="TException">The type. Callers see its message as <c>detail</c>.</typeparam>
    /// <param name="status">The HTTP status, from 400 to 599.</param>
    /// <param name="customize">Changes the response, also its status, for example from the exception's properties.</param>
    /// <returns>This map, for chaining.</returns>
    /// <exception cref="ArgumentException">The type is one of .NET's core exceptions, or the status is no error.</exception>
    public RaftErrorMap Map<TException>(int status, Action<HandlerError, ProblemDetails>? customize = null)
        where TException : Exception
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(status, 400);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(status, 599);
        Add(typeof(TException), status, customize);
        return this;
    }

    internal void Add(Type type, int status, Action<HandlerError, ProblemDetails>? customize)
    {
        if (!type.IsSubclassOf(typeof(Exception)))
        {
            throw new ArgumentException($"{type} does not derive from Exception; pass the types that handlers throw on purpose.");
        }

        if (type.Assembly == typeof(Exception).Assembly)
        {
            throw new ArgumentException(
                $"Bugs and limits also throw {type}, and callers would see their messages; declare your own exception type.");
        }

        var name = ExceptionDetails.NameOf(type);
        _byName[type.IsGenericTypeDefinition ? WithoutTypeArguments(name) : name] = (status, customize);
    }

    internal bool IsMapped(Type type) =>
        FindNearest(ExceptionDetails.BaseNamesOf(type).Prepend(ExceptionDetails.NameOf(type))) is not null;

    /// <summary>Fills in the response to an error, and returns whether its type is mapped.</summary>
    internal bool TryDescribe(HandlerError error, ProblemDetails problem)
    {
        if (FindNearest(error.TypeNames) is not { } nearest)
        {
            return false;
        }

        var (status, customize) = _byName[nearest];
        problem.Status = status;
        problem.Detail = error.Message;
        customize?.Invoke(error, problem);
        return true;
    }

    private static string WithoutTypeArguments(string typeName) => typeName.Split('[')[0];

    private string? FindNearest(IEnumerable<string> typeNames) =>
        typeNames.SelectMany(static name => new[] { name, WithoutTypeArguments(name) }).FirstOrDefault(_byName.ContainsKey);
}
